import { describeMysql2Internals } from '../../test/mysql2-internals.js';

describeMysql2Internals('.');
