import { mariadb, postgres } from '../../../../test/support/databases.js';
import { describeTypeOrmInternals } from '../../test/typeorm-internals.js';

describeTypeOrmInternals(mariadb, () => '.');
describeTypeOrmInternals(postgres, () => '.');
