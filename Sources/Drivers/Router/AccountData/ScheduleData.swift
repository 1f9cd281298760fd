import EventModel
import PeerProtocol
import SansIO
import Scheduler
import ServiceKit
import StorePorts

/// The schedules of accounts and their groups. They load when the router resumes the intake, which tells what has occurred.
final class ScheduleData: DurableService {
    let name: String = "schedules"
    private let context: RouterContext
    private let ruleSchedules: RuleSchedules
    private let scheduledTargets: ScheduledTargets
    /// Whether ``recheck()`` is about to run.
    private var isRechecking: Bool = false

    init(_ context: RouterContext, _ ruleSchedules: RuleSchedules, _ scheduledTargets: ScheduledTargets) {
        self.context = context
        self.ruleSchedules = ruleSchedules
        self.scheduledTargets = scheduledTargets
        context.onClockStep = { [weak self] in self?.recheck() }
    }

    /// Lets the driver look at all schedules anew on a later turn.
    private func recheck() {
        guard context.isServing, !isRechecking else { return }
        isRechecking = true
        _ = context.clock.schedule(after: .zero, for: .node) { [weak self] in
            guard let self else { return }
            isRechecking = false
            guard context.isServing else { return }
            context.schedules.recheck()
            ruleSchedules.resume()
            scheduledTargets.review()
        }
    }

    func start() {
        ruleSchedules.start()
        scheduledTargets.review()
    }

    func drain(_ isDraining: Bool) {
        if !isDraining { recheck() }
    }

    func stop() {
        context.schedules.stop()
        ruleSchedules.stop()
    }

    func accountChanged(_ account: AccountID) { recheck() }

    func inventory(of account: AccountID) -> [String: Int] {
        [
            "schedules": context.schedules.count(of: account),
            "schedule groups": context.schedules.groupEntries(of: account).count,
        ]
    }

    func quiesce(_ account: AccountID) -> () -> AccountActivity {
        { [schedules = context.schedules] in schedules.isAtRest(account) ? .idle : .writing }
    }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        context.schedules.removeAll(of: account, completion: completion)
    }

    func addRequirements(of account: AccountID, to offer: inout MoveOffer) {
        let state = context.catalog.state
        offer.hasSchedules =
            context.schedules.hasAny(of: account)
            || state.index.revisions(of: account).contains { state.revision($0)?.scheduleGroup != nil }
            || state.storedBuses(of: account).contains { bus in
                bus.name == BusAddress.defaultName
                    && state.ruleNames(on: bus).contains { (try? state.existingRule($0, on: bus))?.schedule != nil }
            }
    }

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .contents else { return [] }
        let groups = context.schedules.groupEntries(of: move.account).map(MoveEntry.init)
        return ExportStep.pieces(of: groups, as: MovePiece.schedules) + [schedules(from: .init(), in: move)]
    }

    private func schedules(from position: ScheduleDriver.Position, in move: MoveContext) -> ExportStep {
        .read { [self] in
            context.schedules.copies(of: move.account, from: position, completion: $0)
        } then: { [self] (page: (copies: [ScheduleDriver.Copy], next: ScheduleDriver.Position?)) in
            move.totals.schedules += UInt64(page.copies.count { !$0.address.isRule })
            let pieces = ExportStep.pieces(of: page.copies.map { MoveEntry($0.entry) }, as: MovePiece.schedules)
            return page.next.map { pieces + [schedules(from: $0, in: move)] } ?? pieces
        }
    }

    func owns(_ piece: MovePiece) -> Bool {
        if case .schedules = piece { true } else { false }
    }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        context.schedules.adopt(piece.rows.map(ConfigurationEntry.init), of: move.account) { result in
            completion(result.map { move.totals.schedules += UInt64($0) }.mapError(MoveFault.init))
        }
    }
}
