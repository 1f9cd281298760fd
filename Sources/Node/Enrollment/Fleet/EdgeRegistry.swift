import Cluster
import EventModel
import Membership
import NodeSettings
import NodeSupport
import Rollouts
import SansIO
import StorePorts
import TLS

/// What an edge has said in its last report.
package struct EdgeContact: Codable, Equatable, Sendable {
    /// Milliseconds since 1970.
    package var time: Int64
    package var version: String
    package var backlog: Int
    package var expires: Int64
    package var health: EdgeHealth?
    /// Its texts are the edge's own, and limited only by the size of a report.
    package var fleet: FleetStatus?
    package var keptLetters: Int?
    /// The accounts of its targets that no cell is known to host.
    package var unhostedAccounts: [String]?
}

/// An enrolled edge, as its cell stores it. Times are milliseconds since 1970.
package struct EdgeRecord: JSONRecord, Sendable {
    package var uri: String
    var dnsNames: [String]
    /// See ``EdgeSerial/keyID(_:)``. An edge keeps its key until it enrolls again.
    var key: String
    /// Its latest certificate, as PEM text.
    var certificate: String = ""
    var fingerprint: String = ""
    package var issued: Int64 = 0
    package var expires: Int64 = 0
    /// Of its certificates that may still be valid.
    var serials: [EdgeSerial] = []
    /// Until when it has a certificate of an earlier edge CA, which the present one cannot revoke.
    var formerAuthorityUntil: Int64?
    /// The fingerprint of the CA's certificate when the latest one was issued. Nil if that one must be replaced.
    var authority: String?
    /// The ``EdgeSigner/anchors`` that the edge is known to have installed.
    var anchors: String?
    package var revoked: Int64?
    package var contact: EdgeContact?
    /// How many seconds its clock was last ahead of the cell's; nil if they agreed.
    package var skew: Int64?

    var names: CertificateIdentity { CertificateIdentity(uris: [uri], dnsNames: dnsNames) }

    package var accounts: [String] { dnsNames.map { String($0.prefix { $0 != "." }) }.filter { AccountID($0) != nil } }

    /// Makes a certificate the latest one.
    mutating func note(_ leaf: X509Certificate, issued time: Timestamp) {
        (certificate, fingerprint) = (leaf.pem, leaf.fingerprint)
        (issued, expires, authority) = (time.milliseconds, leaf.notAfter.milliseconds, nil)
        let serial = EdgeSerial(leaf.serial)
        // Nodes tolerate a clock skew of up to an hour.
        serials = serials.filter { $0.end + 3_600 >= time.seconds && $0 != serial } + [serial].compactMap { $0 }
    }

    /// Takes accounts out of its next certificates, for good. Returns whether there were any.
    @discardableResult
    mutating func release(where isGone: (AccountID) -> Bool) -> Bool {
        let kept = dnsNames.filter { name in AccountID(name.prefix { $0 != "." }).map(isGone) != true }
        guard kept != dnsNames else { return false }
        (dnsNames, authority) = (kept, nil)
        return true
    }

    /// Takes the last report and the last comparison of clocks. Returns whether the record is now worth storing.
    mutating func observe(_ latest: EdgeContact?, clock: ClockSample?, now: Timestamp) -> Bool {
        var isNews = false
        if let clock, abs((clock.skew ?? 0) - (skew ?? 0)) >= ClockComparison.tolerance.milliseconds / 1_000 {
            (skew, isNews) = (clock.skew, true)
        }
        guard let latest, latest != contact else { return isNews }
        // Otherwise once an hour, and when the edge has fallen silent.
        isNews =
            isNews || latest.health != contact?.health || latest.fleet != contact?.fleet
            || latest.keptLetters != contact?.keptLetters || latest.unhostedAccounts != contact?.unhostedAccounts
            || latest.time - (contact?.time ?? 0) > 3_600_000
            || now.milliseconds - latest.time > 60_000
        if isNews { contact = latest }
        return isNews
    }

    /// After a third of the lifetime, well before any alarm, or if the clock was far ahead when it was issued.
    func isDue(at now: Timestamp, lifetime: Duration) -> Bool {
        let age = now.milliseconds - issued
        return age >= min(expires - issued, lifetime.milliseconds) / 3 || age < -3_600_000
    }
}

extension ClockSample {
    /// The lead in seconds; nil unless it certainly exceeds the tolerance.
    package var skew: Int64? {
        max(lead, .zero - lead) - error >= ClockComparison.tolerance ? lead.milliseconds / 1_000 : nil
    }
}

/// The edges that a cell has enrolled, by name. As with ``Invitations``, a change applies here before it is stored.
package struct EdgeRegistry: Sendable {
    static let prefix: String = "edge/"
    static let maximumCount: Int = 65_536

    package private(set) var records: [String: EdgeRecord] = [:]
    /// The edge that is not revoked for each account.
    private var holders: [String: String] = [:]

    /// Reads the entries with ``prefix``.
    init(_ entries: [ConfigurationEntry] = []) throws(JoinFailure) {
        for entry in entries {
            guard let record = EdgeRecord(json: entry.value) else {
                throw JoinFailure("the stored entry \(entry.key) is malformed")
            }
            put(record, as: String(entry.key.dropFirst(Self.prefix.count)))
        }
    }

    func holder(of account: AccountID) -> String? { holders[account.description] }

    /// Checks that a name and accounts are free, or belong to a key already.
    func checkRoom(for name: String, accounts: [String], key: String?) throws(JoinFailure) {
        if let record = records[name], record.revoked == nil, record.key != key {
            throw JoinFailure("\(name) is enrolled already; to replace it, first run `busbar edge revoke \(name)`")
        }
        for account in accounts {
            guard let holder = holders[account], holder != name else { continue }
            throw JoinFailure("account \(account) belongs to the edge \(holder); revoke that edge first")
        }
        guard records[name] != nil || records.count < Self.maximumCount else {
            throw JoinFailure("a cell enrolls at most \(Self.maximumCount) edges")
        }
    }

    /// Replaces or removes a record.
    mutating func set(_ record: EdgeRecord?, as name: String) -> ConfigurationChange {
        put(record, as: name)
        return ConfigurationChange(key: Self.prefix + name, value: record?.jsonBytes)
    }

    private mutating func put(_ record: EdgeRecord?, as name: String) {
        for account in records[name]?.accounts ?? [] where holders[account] == name { holders[account] = nil }
        records[name] = record
        for account in record?.accounts ?? [] where record?.revoked == nil { holders[account] = name }
    }
}
