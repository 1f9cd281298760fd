import Schedules

/// The time zones of the system's database.
///
/// At most once a minute, a call looks whether files of the database have changed. The edition follows from the contents of the
/// files, so it is the same after a restart.
package final class SystemTimeZones: TimeZones {
    private let database: ZoneDatabase
    private let now: () -> ContinuousClock.Instant
    private var lastLook: ContinuousClock.Instant?
    private var stamp: UInt64?
    private var knownEdition = ""
    private var hasZones = false
    private var cache: [String: ZoneTransitions] = [:]
    /// Read when the first name has no file.
    private var links: ZoneLinks?

    /// The database has about 600 names; a zone takes 1 to 4 KB.
    private static let maximumCached = 1_000
    private static let interval = Duration.seconds(60)

    package init(
        directory: String = ZoneDatabase.systemDirectory,
        now: @escaping () -> ContinuousClock.Instant = { ContinuousClock.now }
    ) {
        database = ZoneDatabase(directory: directory)
        self.now = now
    }

    package var edition: String {
        look()
        return knownEdition
    }

    package func zone(_ name: String) -> ZoneTransitions? {
        // UTC works without a database.
        guard name != "UTC" else { return .utc }
        look()
        if let zone = cache[name] { return zone }
        guard let zone: ZoneTransitions = read(name) ?? readLink(name) else { return nil }
        if cache.count >= Self.maximumCached { cache = [:] }
        cache[name] = zone
        return zone
    }

    package func refusal(of name: String) -> String {
        look()
        guard hasZones else {
            return "There is no time-zone database in \(database.directory), so only UTC is known. Install it "
                + "(Debian and Ubuntu: apt-get install tzdata), or name its directory in the variable TZDIR."
        }
        let fault = "There is no time zone '\(name)'."
        let candidates = [name.uppercased(), Self.capitalized(name)]
        if let meant = candidates.first(where: { zone($0) != nil }) { return "\(fault) Write: \(meant)" }
        return "\(fault) Zones have IANA names, such as Europe/Berlin or UTC."
    }

    private func read(_ name: String) -> ZoneTransitions? {
        guard ZoneDatabase.isZoneName(name), let bytes: [UInt8] = database.read(name) else { return nil }
        return ZoneTransitions(zoneFile: bytes)
    }

    private func readLink(_ name: String) -> ZoneTransitions? {
        let known: ZoneLinks = links ?? ZoneLinks(database.read(ZoneLinks.file) ?? [])
        links = known
        return known.chain(from: name).compactMap(read).first
    }

    /// The name as most zones are written: each word begins with a capital letter.
    private static func capitalized(_ name: String) -> String {
        var isFirst = true
        return name.reduce(into: "") { result, letter in
            result += isFirst ? letter.uppercased() : letter.lowercased()
            isFirst = !letter.isLetter
        }
    }

    private func look() {
        let time = now()
        if let lastLook, lastLook.duration(to: time) < Self.interval { return }
        lastLook = time
        let found = database.stamp()
        // A database that is gone is being replaced; until then, its zones stay.
        guard found.value != stamp, !hasZones || !found.names.isEmpty else { return }
        stamp = found.value
        cache = [:]
        links = nil
        hasZones = !found.names.isEmpty
        knownEdition = String(database.digest(of: found.names + [ZoneLinks.file]), radix: 16)
    }
}
