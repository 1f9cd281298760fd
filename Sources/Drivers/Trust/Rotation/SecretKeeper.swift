import JSONRecords
import SansIO

/// Keeps a member's ``HeldSecrets`` on its disk, and exchanges them with the other members, in every role. Belongs to the shard.
///
/// Secrets travel only in requests, so they reach only the addresses of the members that they name, and of the leader. A member that hears from
/// one with an earlier version calls it back.
package final class SecretKeeper {
    package struct Member {
        let name: String
        let address: PeerAddress
        /// Whether this member follows it as the leader.
        let isLeader: Bool

        package init(name: String, address: PeerAddress, isLeader: Bool = false) {
            self.name = name
            self.address = address
            self.isLeader = isLeader
        }
    }

    /// How a member reaches the others.
    package struct Cell {
        let links: any PeerLinkPort
        /// Nil while this node does not know that it is a member.
        let others: () -> [Member]?

        package init(links: any PeerLinkPort, others: @escaping () -> [Member]?) {
            self.links = links
            self.others = others
        }
    }

    /// What a member gets in place of secrets that do not name it.
    private struct Inquiry: JSONRecord {
        var heldVersion: Int64
    }

    private struct Outcome: Sendable {
        var held: HeldSecrets
        var report: SecretSurvey.Report
    }

    package static let path: String = "/cell/v1/secrets"
    private static let timeout: Duration = .seconds(3)
    private static let shortestPause: Duration = .milliseconds(250)
    private static let longestPause: Duration = .seconds(30)

    package let name: String
    /// What is on the disk.
    package private(set) var held: HeldSecrets = HeldSecrets()
    /// Called when the member has stored another version.
    package var onChange: () -> Void = {}
    /// Called when another member has brought a later version, or lacks this one.
    var onNews: () -> Void = {}
    let files: any SecretsPort
    let clock: any ClockPort
    let side: any SidePort
    let log: TrustLog

    private let cell: Cell?
    private let changes: SerialChanges = SerialChanges()
    private var problem: String?
    private var timer: TimerToken?
    private var pause: Duration = SecretKeeper.shortestPause
    private var isStopped: Bool = false

    /// `cell` is nil for a single node.
    package init(
        name: String,
        files: any SecretsPort,
        cell: Cell?,
        clock: any ClockPort,
        side: any SidePort,
        log: TrustLog
    ) {
        self.name = name
        self.files = files
        self.cell = cell
        self.clock = clock
        self.side = side
        self.log = log
    }

    /// All members in order; nil while they are unknown.
    var members: [String]? {
        guard let cell else { return [name] }
        return cell.others().map { ([name] + $0.map(\.name)).sorted() }
    }

    /// Compares its copy with those of the others, until a majority has responded and none has a later one. Call it when the member
    /// starts, and when the cell has another leader.
    package func catchUp() {
        pause = Self.shortestPause
        compare(after: .zero)
    }

    package func stop() {
        isStopped = true
        if let timer = timer.take() { clock.cancel(timer) }
    }

    private func compare(after delay: Duration) {
        guard !isStopped else { return }
        if let timer { clock.cancel(timer) }
        timer = clock.schedule(after: delay, for: .node) { [weak self] in
            self?.timer = nil
            self?.survey { [weak self] survey in
                guard let self, timer == nil, survey.obstacle != nil else { return }
                pause = min(pause * 2, Self.longestPause)
                compare(after: pause)
            }
        }
    }

    /// Responds to a request for ``path``. The caller has checked that it is from a member.
    package func answer(_ body: [UInt8], respond: @escaping (HTTPResponse) -> Void) {
        let offered: HeldSecrets? = HeldSecrets(untrustedJSON: body)
        guard let version: Int64 = offered?.version ?? Inquiry(untrustedJSON: body)?.heldVersion else {
            return respond(HTTPResponse(status: 400))
        }
        let former: Int64 = held.version
        store(offered) { [self] report in
            respond(HTTPResponse(status: 200, body: report.jsonBytes))
            if version < held.version { compare(after: .zero) }
            if version < held.version || former != held.version { onNews() }
        }
    }

    /// Sends this member's copy to the leader and the others that it names, and completes with what each member has then.
    func survey(completion: @escaping (SecretSurvey) -> Void) {
        store(nil) { [self] own in
            var survey: SecretSurvey = SecretSurvey(held: held, own: .init(name: name, outcome: .report(own)))
            guard let cell else { return completion(survey) }
            guard let others = cell.others() else {
                survey.knowsMembers = false
                return completion(survey)
            }
            guard !others.isEmpty else { return completion(survey) }
            let sent: HeldSecrets = held
            let secrets: [UInt8] = sent.jsonBytes
            for other in others {
                // A member may lead before a version names it, and only a leader can make that version.
                let body: [UInt8] =
                    sent.isMeant(for: other.name) || other.isLeader
                    ? secrets : Inquiry(heldVersion: sent.version).jsonBytes
                cell.links.exchange(body, path: Self.path, with: other.address, timeout: Self.timeout) { result in
                    survey.others.append(SecretSurvey.Entry(name: other.name, outcome: .init(result)))
                    guard survey.others.count == others.count else { return }
                    survey.others.sort { $0.name < $1.name }
                    completion(survey)
                }
            }
        }
    }

    /// Stores a copy if it is later, and makes the member's files follow. The report has the version that is on the disk.
    func store(_ offered: HeldSecrets?, completion: @escaping (SecretSurvey.Report) -> Void) {
        changes.run { [self] end in
            side.run { [files, held] in
                Self.settle(held.adopting(offered ?? held), known: held, in: files)
            } then: { [self] outcome in
                assert(outcome.held.version >= held.version, "a member never goes back to an earlier version")
                let isNew: Bool = outcome.held != held
                held = outcome.held
                if let reason = outcome.report.problem, reason != problem {
                    log.error("the rotated secrets cannot be used", ["reason": reason])
                }
                problem = outcome.report.problem
                if isNew { onChange() }
                end { completion(outcome.report) }
            }
        }
    }

    /// The disk is read each time, so that a file that is lost or corrupt is written again.
    private static func settle(_ wanted: HeldSecrets, known: HeldSecrets, in files: any SecretsPort) -> Outcome {
        var held: HeldSecrets = known
        var problem: String?
        do {
            let stored: HeldSecrets
            do { stored = try files.load() } catch  where wanted.version > 0 { stored = HeldSecrets() }
            held = known.adopting(stored)
            let next: HeldSecrets = stored.adopting(wanted)
            if next != stored { try files.save(next) }
            held = next
            for edit in next.rotations.compactMap(\.trustEdit) { try files.apply(edit) }
        } catch {
            problem = "\(error)"
        }
        return Outcome(held: held, report: .init(version: held.version, problem: problem, files: files.inventory()))
    }
}
