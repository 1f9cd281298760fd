import Consensus
import SansIO
import StorePorts

/// Exchanges ``MemberReport``s, and knows the problems and clocks of all members. Belongs to the event loop of the cell.
///
/// A report is the first message on each channel, and is answered before the member takes part in Raft. So a new leader has the
/// reports of all members that voted for it, and never waits for one.
final class CellFitness {
    var replica: Replica?
    var isStopping: Bool = false {
        didSet { broadcast() }
    }
    /// Nil once this member has caught up.
    var catchUp: CatchUpProgress? = CatchUpProgress(.log) {
        didSet { if catchUp?.stage != oldValue?.stage { broadcast() } }
    }

    private let setup: MemberSetup
    private let clock: any ClockPort
    private let channels: CellChannels
    private let retention: LogRetention
    private let purge: LogPurge?
    private let cellClock: CellClock
    private var walls: WallClocks
    /// The problems that the rest of the process has reported.
    private var reported: [UnfitCause: String] = [:]
    private var problems: [MemberProblem] = []
    private var reports: [UInt64: MemberReport] = [:]
    /// The members whose latest report is of a version before 0.6.0. This member takes none of their other messages, because as
    /// the leader they would skip rows.
    private(set) var outdated: Set<UInt64> = []

    init(_ setup: MemberSetup, ports: MemberPorts, channels: CellChannels, retention: LogRetention, purge: LogPurge?) {
        (self.setup, clock, self.channels) = (setup, ports.clock, channels)
        cellClock = CellClock(clock: ports.clock, file: ports.disk.openClockRecord())
        self.retention = retention
        self.purge = purge
        walls = WallClocks(clock: ports.clock)
    }

    /// This member's penalty; zero if it is fit.
    var penalty: UInt32 { problems.reduce(0) { $0 | $1.cause.weight } }

    var others: [CellMember] { replica?.members.filter { $0.id != setup.own.id } ?? [] }

    private var isPreferred: Bool { setup.members.preferredLeader(among: replica?.members ?? []) == setup.own.name }

    private var otherVoters: [UInt64] { others.filter(\.votes).map(\.id) }

    func penalty(of member: UInt64) -> UInt32 {
        storageProblems(of: member).reduce(reports[member]?.penalty ?? 0) { $0 | $1.cause.weight }
    }

    /// Nil if nothing is known, because the member is unreachable or sends no reports.
    func problems(of member: UInt64) -> [MemberProblem]? {
        if member == setup.own.id { return problems }
        let found = storageProblems(of: member)
        return reports[member]?.problems ?? (found.isEmpty ? nil : found)
    }

    /// Members tell the leader of these in their Raft responses.
    private func storageProblems(of member: UInt64) -> [MemberProblem] {
        guard let replica else { return [] }
        return (replica.isCorrupt(member) ? [.corruptStore] : []) + (replica.isFull(member) ? [.fullDisk] : [])
    }

    /// Whether another member is connected and not shutting down.
    func isPresent(_ member: CellMember) -> Bool {
        channels.isConnected(to: member) && reports[member.id]?.isStopping != true && !outdated.contains(member.id)
    }

    func describe(_ status: inout CellStatus.MemberStatus) {
        let (id, isOwn) = (status.member.id, status.member.id == setup.own.id)
        status.problems = problems(of: id)
        status.isOutdated = outdated.contains(id)
        status.isPresent = isOwn || isPresent(status.member)
        status.isPreferred = isOwn ? isPreferred : reports[id]?.isPreferred == true
        status.catchUp = isOwn ? catchUp : reports[id]?.catchUp
        status.clockLead = (isOwn ? walls.ownLead : walls.lead(of: id)).map { .milliseconds($0) }
    }

    func report(_ cause: UnfitCause, problem: String?) {
        guard reported[cause] != problem else { return }
        reported[cause] = problem
        examine()
    }

    /// Determines this member's problems, and tells the others if they have changed.
    func examine() {
        let voters = otherVoters
        walls.compare(with: voters, expected: cellClock.best(with: voters)?.wall)
        cellClock.refresh(agreedWall: walls.agreed)
        var time = setup.board.time
        (time.wallOffset, time.isWallWrong) = (walls.agreedOffset, walls.problem != nil)
        setup.board.time = time
        var texts = reported
        for problem in storageProblems(of: setup.own.id) { texts[problem.cause] = texts[problem.cause] ?? problem.text }
        if let problem = walls.problem { texts[.clock] = problem }
        if voters.count(where: { reports[$0]?.format ?? 0 > setup.format }) > (voters.count + 1) / 2 {
            texts[.version] = "a majority of the members have a later version"
        }
        guard !texts.isEmpty || !problems.isEmpty else { return }
        change(
            to: UnfitCause.allCases.compactMap { cause in texts[cause].map { MemberProblem(cause: cause, text: $0) } }
        )
    }

    private func change(to found: [MemberProblem]) {
        guard found != problems else { return }
        for problem in found where penalty & problem.cause.weight == 0 {
            setup.log.warning(
                "this member is unfit to lead",
                metadata: ["cause": problem.cause.rawValue, "problem": problem.text, "remedy": problem.cause.remedy]
            )
        }
        if found.isEmpty { setup.log.notice("this member is fit to lead again") }
        problems = found
        setup.board.update { $0.problems = found }
        broadcast()
    }

    /// Called about once in a second.
    func exchange() {
        let members = others.map(\.id)
        reports = reports.filter { members.contains($0.key) }
        walls.keep(members)
        cellClock.keep(members)
        cellClock.save()
        broadcast()
    }

    /// The names of the other members that have not reported a purge as completed.
    func membersWithout(purge request: UInt64) -> [String] {
        others.filter { reports[$0.id]?.purged != request }.map(\.name)
    }

    /// Takes over the cell clock. The others get it before any change that depends on it, because channels keep the order.
    func lead(term: UInt64, epoch: UInt64) {
        examine()
        let anchor = cellClock.lead(term: term, with: otherVoters, wall: walls.agreed, epoch: epoch)
        let start = anchor.reading.time - anchor.uptime.milliseconds
        setup.board.time.origin = Uptime(boot: anchor.reading.epoch, milliseconds: start)
        broadcast()
    }

    func resign() { cellClock.resign() }

    func connectionChanged(to member: UInt64, isUp: Bool) {
        // The member may return in another state.
        guard isUp else { return reports[member] = nil }
        if let other = others.first(where: { $0.id == member }) { channels.send(own.bytes, to: other, isReply: false) }
    }

    /// Tells both operators what to do. The other member shows the text as a problem of this one.
    private func refuse(_ report: MemberReport, from member: UInt64) {
        reports[member] = nil
        let name: String = others.first { $0.id == member }?.name ?? "another member"
        let text: String = "\(name) \(StoreMark.outdatedMember)"
        if outdated.insert(member).inserted { setup.log.error("a member is refused", metadata: ["reason": text]) }
        guard !report.isResponse else { return }
        var response: MemberReport = own
        (response.isResponse, response.askedAt) = (true, report.askedAt)
        response.problems = [MemberProblem(cause: .version, text: text)]
        response.penalty = UnfitCause.version.weight
        channels.respond(response.bytes, to: member)
    }

    func receive(_ report: MemberReport, from member: UInt64) {
        guard report.format >= StoreMark.oldestMemberFormat else { return refuse(report, from: member) }
        outdated.remove(member)
        if !report.isResponse {
            var response = own
            (response.isResponse, response.askedAt) = (true, report.askedAt)
            channels.respond(response.bytes, to: member)
        }
        guard let sender = others.first(where: { $0.id == member }) else { return }
        if channels.isConnected(to: sender) { reports[member] = report }
        retention.note(report, from: member)
        if let purge, report.forcedPurge != 0, report.forcedPurge == purge.requested {
            purge.forced = report.forcedPurge
        }
        let delay = report.isResponse ? max(0, clock.uptime.milliseconds - report.askedAt) : nil
        if let delay { walls.note(report.wall, delay: delay, of: member) }
        cellClock.note(report.reading, of: member)
        guard report.isLeading, let reading = report.reading,
            reading.term >= cellClock.reading?.term ?? 0 || replica?.role == .standby(active: sender)
        else { return }
        cellClock.follow(reading, delay: delay)
    }

    private var own: MemberReport {
        MemberReport(
            isLeading: cellClock.isLeading,
            isStopping: isStopping,
            askedAt: clock.uptime.milliseconds,
            wall: clock.wall.milliseconds,
            format: setup.format,
            penalty: penalty,
            problems: problems,
            reading: cellClock.reading,
            isPreferred: isPreferred,
            purged: purge?.completed ?? 0,
            positions: replica.map(retention.positions) ?? [],
            forcedPurge: purge?.forced ?? 0,
            catchUp: catchUp
        )
    }

    private func broadcast() {
        let bytes = own.bytes
        for member in others where channels.isConnected(to: member) && !outdated.contains(member.id) {
            channels.send(bytes, to: member, isReply: false)
        }
    }
}
