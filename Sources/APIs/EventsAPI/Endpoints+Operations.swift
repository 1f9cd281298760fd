import AWSWire
import EventModel
import HTTPTargets
import ServiceKit

extension Endpoints {
    /// The connection or API destination of the caller's account in `Name`.
    func resolver(_ kind: ResourceKey.Kind) -> Resolver<ResourceKey> {
        Resolver([kind.rawValue], field: "Name", length: 1...64, pattern: .name) { [self] name, call in
            resolve(ResourceKey(kind, region: call.region, account: call.caller.account, name: name))
        }
    }

    /// AWS has no pause, so Busbar's own service has these. They need the action of an update, which existing policies cover.
    package var pauseOperations: [DeclaredOperation] {
        let kinds: [(ResourceKey.Kind, String)] = [(.connection, "Connection"), (.apiDestination, "ApiDestination")]
        return kinds.flatMap { kind, noun in
            [true, false].map { isPaused in
                let name = (isPaused ? "Pause" : "Resume") + noun
                return AWSOperation(name, action: "events:Update\(noun)", on: resolver(kind), audit: .change("Name"))
                    .run { [self] request, answer in
                        setPaused(isPaused, request.address) { answer($0.answer { _ in JSONObject() }) }
                    }
            }
        }
    }
}
