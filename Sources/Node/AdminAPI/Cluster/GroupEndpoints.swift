import NodeSettings
import NodeSupport

/// `/group`, from which commands learn the cells that they act on. Belongs to the shard.
package struct GroupEndpoints {
    private let group: GroupKeeper

    package init(_ plane: ControlPlane) { group = plane.group }

    package func serve(_ routes: AdminDispatcher) {
        // The issuing cell first records what the previous command has changed.
        routes.serve(\.group) { _, reply in group.publish { reply.send(GroupView(record: group.record)) } }
        routes.serve(\.setLeaving) { input, reply in
            group.setLeaving(input.cell, input.leaving) { refusal in
                if let refusal { reply.refuse(refusal) } else { reply.send(GroupView(record: group.record)) }
            }
        }
    }
}
