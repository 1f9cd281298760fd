import Backups
import EventModel
import SansIO
import Simulation

/// Runs commands one after the other, each until it has succeeded, and notes in the ledger what they have promised.
final class Operator {
    /// A backup in a directory.
    struct DirectoryBackup {
        let place: [UInt8]
        let time: Timestamp
        let contents: Ledger.Contents
        let names: [String]
    }

    /// A time to which a cell's bucket can go back.
    struct Moment {
        let time: Timestamp
    }

    struct RevokedEdge {
        let site: Site
        let time: Timestamp
    }

    let installation: Installation
    let ledger: Ledger = Ledger()
    let mishaps: Mishaps
    let checker: StateChecker
    let revocations: RevocationChecker
    let ordered: OrderedTraffic
    var generator: SeededGenerator
    var figures: [String: Int] = [:]
    private(set) var settlings: Int = 0

    /// The root CA, from the kit of `init`.
    var root: AuthorityForge.Root = AuthorityForge.Root(certificate: "", key: "")
    /// By the name of the cell.
    var directories: [String: DirectoryBackup] = [:]
    var moments: [String: [Moment]] = [:]
    /// The machine at each cell's standby address.
    var spares: [String: Host] = [:]
    /// The cells whose spare has served them before a planned switch.
    var switched: Set<String> = []
    var revokedEdges: [RevokedEdge] = []
    private var lastNumber: Int = 0

    /// After the second, all faults have ended.
    private static let attempts: Int = 10

    init(_ installation: Installation, faults: [FaultKind]) {
        self.installation = installation
        mishaps = Mishaps(installation, kinds: faults)
        checker = StateChecker(installation: installation, ledger: ledger)
        revocations = RevocationChecker(installation, ledger)
        ordered = OrderedTraffic(installation)
        generator = installation.world.generator(for: "operator")
    }

    var now: Timestamp { installation.world.now }
    var certificates: ModelCertificates { installation.certificates }
    var cells: [Site] { installation.present.filter { $0.role == .node } }
    var edges: [Site] { installation.present.filter { $0.role == .edge } }

    var hub: Site {
        guard let site = installation.site(Installation.issuingCell) else {
            preconditionFailure("it has no issuing cell")
        }
        return site
    }

    /// For names and accounts that nothing has had.
    func nextNumber() -> Int {
        lastNumber += 1
        return lastNumber
    }

    func newTenant() -> Tenant {
        guard let account = AccountID("\(200_000_000_000 + nextNumber())") else {
            preconditionFailure("it has 12 digits")
        }
        return Tenant(
            account: account,
            organization: generator.chance(0.6) ? "o-\(account.description.suffix(4))" : nil
        )
    }

    /// Runs a command amid faults, and again until it succeeds.
    func command<Value>(_ title: String, at site: Site?, _ attempt: () throws -> Value) throws -> Value {
        installation.say("$ \(title)")
        mishaps.threaten(site)
        var failure: String = ""
        for number in 0..<Self.attempts {
            do { return try attempt() } catch let breach as Breach { throw breach } catch { failure = "\(error)" }
            installation.say("\(title) has failed: \(failure)")
            figures["repeated commands", default: 0] += 1
            mishaps.isInterrupted = false
            if number > 0 || generator.chance(0.5) { mishaps.heal() }
            try checkSafety()
            if number > 2 { installation.leap(by: .seconds(60)) }
            installation.run(for: .seconds(1 + min(number, 3)))
        }
        throw Breach(.completion, "`\(title)` keeps failing without any fault: \(failure)")
    }

    /// Simulates until a condition holds. Throws if it takes too long, or if the command is killed.
    func wait(for what: @autoclosure () -> String, limit: Duration = .seconds(30), until isDone: () -> Bool) throws {
        var hasEnded: Bool = false
        installation.run(for: limit, step: .milliseconds(50)) {
            hasEnded = !mishaps.isInterrupted && isDone()
            return hasEnded || mishaps.isInterrupted
        }
        guard !hasEnded else { return }
        throw JoinFailure(mishaps.isInterrupted ? "it is interrupted" : "it has waited in vain for \(what())")
    }

    func leader(of site: Site) throws -> Leadership {
        try wait(for: "a leader of \(site.name)", limit: .seconds(3)) { site.serving != nil }
        guard let leader = site.serving else { preconditionFailure("the wait has ended with a leader") }
        return leader
    }

    /// Calls a driver of a site's leader, as an admin route does.
    func ask<Value, Failure>(
        _ site: Site,
        _ call: (Leadership, @escaping (Result<Value, Failure>) -> Void) throws -> Void
    )
        throws -> Value
    {
        let leader: Leadership = try leader(of: site)
        var result: Result<Value, Failure>?
        try call(leader) { if leader.isServing { result = $0 } }
        try wait(for: "a response of \(site.name)") { result != nil || !leader.isServing }
        guard let result else { throw JoinFailure("\(leader.process.host.name) has ceased to lead") }
        return try result.get()
    }

    /// The same for a call without a value.
    func tell(_ site: Site, _ call: (Leadership, @escaping ((any Error)?) -> Void) throws -> Void) throws {
        try ask(site) { (leader: Leadership, done: @escaping (Result<Void, any Error>) -> Void) in
            try call(leader) { done($0.map { .failure($0) } ?? .success(())) }
        }
    }

    /// Runs the driver of a machine that joins, over links that trust only these roots.
    func join<Value>(
        on host: Host,
        roots: String,
        chain: String = "",
        kind: CertifiedLinks.Kind = .verified,
        _ call: (Joiner, @escaping Joiner.Completion<Value>) -> Void
    )
        throws -> Value
    {
        host.start()
        let clock: RoleClock = RoleClock(host.machine)
        defer { clock.end() }
        let trust: ModelTrustStore = ModelTrustStore(certificates)
        try trust.load(chain: chain, roots: roots, lists: "", now: clock.now)
        let links: CertifiedLinks = CertifiedLinks(installation.network, clock: clock, trust: trust, kind: kind)
        var result: Result<Value, JoinError>?
        call(Joiner(certificates: certificates, links: links, clock: clock)) { result = $0 }
        try wait(for: "the issuing cell", limit: .seconds(120)) { result != nil || !clock.isActive }
        guard let result else { throw JoinFailure("its machine has crashed") }
        return try result.get()
    }

    func noteRevoked(_ files: NodeFiles?, incarnation: Incarnation? = nil) throws {
        guard let files else { return }
        let key: String = try certificates.id(ofKey: files.peerKey)
        ledger.revocations.append(
            Ledger.Revocation(
                key: key,
                owner: files.identity.node,
                certificates: certificates.issued.count,
                hasAuthority: files.isIssuing,
                incarnation: incarnation
            )
        )
    }

    private func checkSafety() throws {
        if let breach = checker.oneHost() ?? revocations.check(isSettling: false) { throw breach }
    }

    /// Simulates until a check passes, for up to a quarter of an hour. It skips the time in which only slow timers can help.
    func expect(_ check: () -> Breach?) throws {
        var breach: Breach?
        var seen: Int = -1
        for round in 0..<30 {
            if round > 0 { installation.leap(by: .seconds(round < 3 ? 10 : 30)) }
            for _ in 0..<8 {
                installation.run(for: .milliseconds(500), step: .milliseconds(500))
                guard seen != installation.changes else { continue }
                seen = installation.changes
                try checkSafety()
                breach = check()
                if breach == nil { return }
            }
            installation.say("not settled: \(breach?.text ?? "")")
        }
        if let breach { throw breach }
    }

    /// Ends all faults, and requires that everything becomes as the ledger says.
    func settle() throws {
        mishaps.heal()
        try expect { checker.settled() ?? revocations.check(isSettling: true) }
        for index in ledger.revocations.indices { ledger.revocations[index].isSpread = true }
        ledger.forgetful = nil
        if installation.hasRouters {
            try ordered.check()
            try expect(checker.settled)
        }
        // Drivers store what they have learned a moment later.
        installation.run(for: .milliseconds(500))
        // A restore goes by the dates of the uploads, so the present state has no time until they have passed.
        for site in installation.present where site.serving?.upload?.isCurrent == true && site.latestUpload <= now {
            moments[site.name, default: []].append(Moment(time: now))
        }
        settlings += 1
    }
}
