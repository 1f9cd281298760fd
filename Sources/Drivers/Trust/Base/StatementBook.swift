import Certificates
import SansIO

/// The latest ``RegistryStatement`` about each of some subjects. That of a removed subject stays as a tombstone.
protocol StatementBook {
    subscript(key: String) -> RegistryStatement? { get }
    /// Adds a statement that is trusted, unless it is outdated.
    mutating func insert(_ statement: RegistryStatement) throws(JoinFailure)
}

extension StatementBook {
    /// Makes the next statement about a subject, unless the present one says the same. `floor` is a version that another node has.
    mutating func state(
        _ body: String?,
        about key: String,
        after floor: RegistryStatement.Version? = nil,
        signer: (any AuthorityKey)?,
        now: Timestamp
    ) throws {
        let former: RegistryStatement.Version? = self[key]?.version
        let latest: RegistryStatement.Version? = [former, floor].compactMap { $0 }.max()
        let isSame: Bool = former.map { $0.digest == RegistryStatement.digest(of: body ?? "") } ?? (body == nil)
        guard !isSame || latest != former else { return }
        let changed: Int64 = max(now.milliseconds, latest.map { $0.changed + 1 } ?? 0)
        try add(RegistryStatement(key: key, changed: changed, revised: 0, body: body), signer: signer)
    }

    /// Replaces a statement by one that still loses to any later content.
    mutating func revise(_ former: RegistryStatement, to body: String?, signer: any AuthorityKey, now: Timestamp) throws
    {
        let revised: Int64 = max(now.milliseconds, former.version.revised + 1)
        try add(
            RegistryStatement(key: former.key, changed: former.version.changed, revised: revised, body: body),
            signer: signer
        )
    }

    private mutating func add(_ statement: RegistryStatement, signer: (any AuthorityKey)?) throws {
        assert(self[statement.key].map { $0.version < statement.version } ?? true, "a new statement is the latest")
        try insert(signer.map { try statement.signed(by: $0) } ?? statement)
    }
}
