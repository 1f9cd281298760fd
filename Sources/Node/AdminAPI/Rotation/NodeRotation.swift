import NodeSettings
import NodeSupport
import SansIO

/// `/rotations`: the admin routes and the doctor's findings of a `SecretRotator`. Belongs to the shard.
package final class NodeRotation {
    package let rotator: SecretRotator
    private let clock: any ClockPort

    /// A rotation that lasts longer is reported.
    private static let patience: Duration = .seconds(600)

    package init(_ rotator: SecretRotator, clock: any ClockPort) {
        self.rotator = rotator
        self.clock = clock
    }

    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.rotations) { [rotator] _, reply in rotator.survey(completion: Self.sending(to: reply)) }
        routes.serve(\.authorities) { [rotator] _, reply in reply.send(try rotator.authorities()) }
        routes.serve(\.previewRotation) { [rotator] input, reply in
            rotator.preview(try input.order(), completion: Self.sending(to: reply))
        }
        routes.serve(\.beginRotation) { [rotator] input, reply in
            rotator.begin(try input.order(), completion: Self.sending(to: reply))
        }
        routes.serve(\.changeRotation) { [rotator] input, reply in
            guard input.cancel == true else {
                return rotator.proceed(
                    id: input.id,
                    isHeld: input.pause == true,
                    isForced: input.force == true,
                    completion: Self.sending(to: reply)
                )
            }
            guard input.pause == nil, input.force == nil else { throw AdminRefusal(RotationChangeInput.usage) }
            rotator.cancel(id: input.id, completion: Self.sending(to: reply))
        }
    }

    private static func sending<Output>(to reply: AdminReply<Output>) -> SecretRotator.Completion<Output> {
        { result in
            switch result {
            case .success(let output): reply.send(output)
            case .failure(let refusal): reply.refuse(refusal.description, status: refusal.isTemporary ? 503 : 409)
            }
        }
    }

    package func findings(of cell: String) -> [Finding] {
        let status: RotationStatus = rotator.status
        let unfinished: [Finding] = status.rotations.compactMap { entry in
            guard entry.isPaused || Timestamp(milliseconds: entry.started) + Self.patience < clock.wall else {
                return nil
            }
            let reason: String =
                entry.isPaused ? "it is paused" : "it waits: \(entry.waitingFor.joined(separator: "; "))"
            return Finding(
                .warning,
                "rotation",
                cell,
                "\(entry.subject.title(user: entry.user)) is not replaced yet, because \(reason)",
                remedy: "Run `busbar rotate \(entry.subject.rawValue)` again, or `busbar rotate cancel`."
            )
        }
        guard status.rotations.isEmpty, !status.behind.isEmpty else { return unfinished }
        let problem: String = "a member may lack the rotated secrets: \(status.behind.joined(separator: "; "))"
        return [
            Finding(.warning, "rotation", cell, problem, remedy: "Start or repair it. It then gets them by itself.")
        ]
    }
}
