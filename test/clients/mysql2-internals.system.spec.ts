/** The clients in this folder come with an older mysql2 than the repository's. */
import { describeMysql2Internals } from '../../libs/database/test/mysql2-internals.js';

describeMysql2Internals('test/clients');
