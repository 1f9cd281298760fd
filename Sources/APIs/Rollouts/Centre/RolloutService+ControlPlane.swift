import EventModel
import SansIO
import StorePorts
import Trust

extension RolloutService {
    /// Creates the service for the edges that an issuer has enrolled. `connected` lists the nodes that have an uplink to this one.
    ///
    /// Unlike the registry, `store` encrypts its rows: the input of a target may be confidential.
    package convenience init(
        for issuer: Issuer,
        of plane: ControlPlane,
        store: any StorePort,
        connected: @escaping () -> [NodeIdentity]
    ) {
        self.init(store: store, side: plane.ports.side, clock: plane.ports.clock) {
            let records: [String: Enrollee] = issuer.registry.edges
            let nodes: [NodeIdentity] = connected()
            return {
                let enrolled: [String: Enrollee] = records.filter { $0.value.revoked == nil }
                let uris: Set<String> = Set(nodes.map(\.uri))
                return FleetRoster(
                    accounts: enrolled.mapValues { $0.accounts.compactMap { AccountID($0) } },
                    connected: Set(enrolled.filter { uris.contains($0.value.uri) }.keys)
                )
            }
        }
        plane.group.labels = self
        onChange = { [weak group = plane.group] in group?.publish() }
    }
}

extension RolloutService: EdgeLabelPort {
    package var labelSnapshot: (@Sendable () -> [String: EdgeLabels])? {
        guard let edges: [String: FleetPlan.Edge] = plan?.edges else { return nil }
        return { edges.mapValues { EdgeLabels(labels: $0.labels, variables: $0.variables, edited: $0.edited) } }
    }

    package func restore(_ labels: EdgeLabels, of edge: String, completion: @escaping ((any Error)?) -> Void) {
        make(.restore(edge: edge, labels)) { result in
            if case .failure(let error) = result { completion(error) } else { completion(nil) }
        }
    }
}
