import Assembly
import Metering
import NodeSettings
import NodeSupport
import Router
import StorePorts

/// `GET /usage`, which `busbar tenant usage` and the console ask.
struct UsageEndpoint {
    let node: AssembledNode
    let cell: String
    let side: SideWork
    /// The record of the group; nil without one.
    let group: () -> GroupRecord?

    private var removed: RemovedUsage { RemovedUsage(store: node.router.context.store) }

    /// The removed cells, if this is the first cell of their group.
    private var removedCells: [String] {
        guard let record = group(), record.names.first == cell else { return [] }
        return record.cells.filter { $0.state == .removed }.map(\.name)
    }

    func answer(_ input: UsageInput, _ reply: AdminReply<UsageView>) throws {
        try AccountEndpoints.requireServing(node.router)
        let others: [String] = removedCells
        if let other = input.cell, !others.contains(other) {
            throw AdminRefusal("this cell keeps no usage of a cell \(other)", status: 404)
        }
        let fail: (StoreError) -> Void = { reply.refuse("the usage cannot be read: \($0.message)", status: 503) }
        node.usage.read(input.query) { result in
            let page: UsagePage
            do throws(StoreError) { page = try result.get() } catch { return fail(error) }
            guard let other = input.cell else {
                return reply.send(on: side) { [cell] in
                    var view: UsageView = UsageView(page, cell: cell, isDaily: input.isDaily)
                    view.removedCells = others.isEmpty ? nil : others
                    return view
                }
            }
            removed.read(of: other, in: page.month, input.query) { result in
                let rows: [ConfigurationEntry]
                do throws(StoreError) { rows = try result.get() } catch { return fail(error) }
                reply.send(on: side) { RemovedUsage.view(of: rows, cell: other, like: page, isDaily: input.isDaily) }
            }
        }
    }

    func keep(_ input: RemovedUsageInput, _ reply: AdminReply<ChangeView>) throws {
        try AccountEndpoints.requireServing(node.router)
        guard let record = group(), record.names.first == cell, record.state(of: input.cell) == .leaving else {
            throw AdminRefusal(
                "only the first cell of a group keeps the usage of a cell that is leaving it",
                status: 409
            )
        }
        try removed.write(input) { result in
            switch result {
            case .success: reply.send(ChangeView(done: true, text: "the usage is stored"))
            case .failure(let error): reply.refuse("the usage cannot be stored: \(error.message)", status: 503)
            }
        }
    }
}
