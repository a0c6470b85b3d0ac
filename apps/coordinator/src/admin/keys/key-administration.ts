/** Creates and revokes the API keys in the database, for API and CLI. Each change and its audit record are one database transaction. */
import { ApiKeyEntity, inTransaction } from '@assent/store';
import { Injectable } from '@nestjs/common';
import { ApiKeys, ApiKeyTable, hashOfKey, isReservedName, type ListedKey, MAX_API_KEYS, makeApiKey } from '../../rest/access/index.js';
import { isoTime } from '../../rest/api/responses.js';
import { auditEntry, recordAudit } from '../../rest/audit-log.js';
import { ApiError, type ErrorDefinition } from '../../rest/errors.js';
import { StoreHandle, WallClock } from '../../rest/handles.js';
import { newGid } from '../../rest/ids.js';
import { changeEntry, type SettingChange } from '../../rest/setting-changes.js';

export const keyNotFound: ErrorDefinition = {
  code: 'key_not_found',
  status: 404,
  title: 'API key not found',
  help: 'GET /v1/keys lists the keys. To revoke a key that is set in ASSENT_API_KEYS, remove it from that variable.',
};

export const principalConflict: ErrorDefinition = {
  code: 'principal_conflict',
  status: 409,
  title: 'The key cannot be created for this principal',
  help:
    'A principal (the identity of a caller) has only one role, and its keys must all be either in ASSENT_API_KEYS or in the database. ' +
    '`detail` names the conflict.',
};

/** `key` is the secret. The database has only its hash, so it cannot be shown again. */
interface CreatedKey extends ListedKey {
  readonly key: string;
}

@Injectable()
export class KeyAdministration {
  constructor(
    private readonly store: StoreHandle,
    private readonly apiKeys: ApiKeys,
    private readonly clock: WallClock,
  ) {}

  private get table(): ApiKeyTable {
    return this.store.table(ApiKeyTable);
  }

  /**
   * Throws `ApiError` `invalid_request` for a reserved name or a past expiry, and `principal_conflict` if the principal has another role or a
   * configured key, or there are too many keys. `expiresAtMs`: `null` if the key does not expire.
   */
  async make(
    requested: Pick<ListedKey, 'principal' | 'role' | 'createdBy' | 'expiresAtMs'>,
    change: SettingChange = {},
  ): Promise<CreatedKey> {
    const { principal, role, createdBy, expiresAtMs } = requested;
    if (isReservedName(principal)) {
      throw new ApiError('invalid_request', `"${principal}" is a reserved name.`, { pointer: '/principal' });
    }
    if (expiresAtMs !== null && expiresAtMs <= this.clock.nowMs()) {
      throw new ApiError('invalid_request', '"/expiresAt" must be in the future.', { pointer: '/expiresAt' });
    }
    if (this.apiKeys.isConfigured(principal))
      throw new ApiError(principalConflict, `The key of "${principal}" is configured in ASSENT_API_KEYS.`);
    const key = makeApiKey();
    const row = { ...requested, id: newGid(), createdAtMs: this.clock.nowMs(), revokedBy: null, revokedAtMs: null };
    await inTransaction(this.store.dataSource, async (manager) => {
      const usage = await this.table.usage(manager, principal);
      if (usage.role !== null && usage.role !== role) {
        throw new ApiError(principalConflict, `"${principal}" has keys with the role ${usage.role}. Revoke them first.`);
      }
      if (usage.keys >= MAX_API_KEYS) throw new ApiError(principalConflict, `There are already ${MAX_API_KEYS} keys. Revoke some first.`);
      await this.table.insert(manager, { ...row, hash: hashOfKey(key) });
      await recordAudit(
        manager,
        changeEntry(change, createdBy, 'key_made', { key: row.id, principal, role, expiresAt: isoTime(expiresAtMs) }),
      );
    });
    await this.apiKeys.refresh();
    return { ...row, key };
  }

  /** Returns a key that is known to exist. Keys are never deleted. */
  async get(id: string): Promise<ListedKey> {
    const { hash: _hash, ...listed } = await this.store.dataSource.manager.findOneByOrFail(ApiKeyEntity, { id });
    return listed;
  }

  list(afterId: string, limit: number): Promise<readonly ListedKey[]> {
    return this.table.list(afterId, limit);
  }

  /** Does nothing if the key is already revoked. Throws `ApiError` `key_not_found`. */
  async revoke(id: string, by: string, reason: string): Promise<ListedKey> {
    const revoked = await inTransaction(this.store.dataSource, async (manager) => {
      const isNew = await this.table.revoke(manager, id, by, this.clock.nowMs());
      const row = await manager.findOneBy(ApiKeyEntity, { id });
      if (row === null) throw new ApiError(keyNotFound, `There is no API key with the id ${id}.`);
      const { principal, role } = row;
      if (isNew) await recordAudit(manager, auditEntry(by, 'key_revoked', '', reason, { key: id, principal, role }));
      return row;
    });
    await this.apiKeys.refresh();
    const { hash: _hash, ...listed } = revoked;
    return listed;
  }
}
