import AdminAPI
import NodeSettings

extension ChangePlan {
    /// The removal of a member, as its leader sees the cell. The leader refuses one that would stop the cell.
    init(removing name: String, from view: CellView) {
        self.init()
        guard let member = view.members.first(where: { $0.name == name }), name != view.active else { return }
        if member.trouble == nil {
            steps.append("\(name) still runs. Once it is removed, its clients must call another member")
        }
        let left: Int = view.members.count { $0.votes && $0.name != name }
        if member.votes, left < 3 {
            steps.append(
                "Without \(name), the cell stops when a node fails: it has \(left), and needs three to lose one"
            )
        }
    }
}
