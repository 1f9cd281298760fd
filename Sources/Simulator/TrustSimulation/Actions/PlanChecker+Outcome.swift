import Backups
import EventModel
import MemoryPorts
import SansIO

extension PlanChecker {
    /// Whether a cell has the data of the time in the plan, and whether that names each account that is not where its data is.
    func outcome(of recovered: RecoveringCell, plannedAs plan: RecoveryPlan) throws -> Breach? {
        let name: String = recovered.source.cell
        if let planned: Int64 = plan.cells.first(where: { $0.subject.cell == name })?.survey.time,
            let point: Timestamp = recovered.point, point.milliseconds < planned
        {
            return Breach(.recovery, "\(name) is \(planned - point.milliseconds) ms older than its plan says")
        }
        let fates: AccountFates = rehearsed.accounts
        let moves: [AccountFates.Move] = (fates.returns + fates.stranded).filter {
            [$0.home, $0.holder].contains(name)
        }
        let named: [String] = moves.map(\.account) + (fates.empty[name] ?? []) + (fates.unserved[name] ?? [])
        let withData: Set<String> = try accounts(in: .offline(installation.images[recovered.copy.origin]))
        let changed: Set<String> = try withData.symmetricDifference(accounts(in: recovered.copy.store))
        guard let account: String = changed.subtracting(named).min() else { return nil }
        return Breach(.recovery, "the plan does not say that \(name) has either the data or the keys of \(account)")
    }

    private func accounts(in store: MemoryStore) throws -> Set<String> {
        Set(try Leadership.state(in: store).tenants.map(\.account.description))
    }
}
