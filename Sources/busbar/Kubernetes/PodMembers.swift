import AdminAPI
import ClientCredentials
import NodeSupport
import SansIO

/// What the members in the pods of a StatefulSet say of their cells, on their monitoring ports.
struct PodMembers {
    /// By the name of the container, and then of the pod. A member that does not respond is missing.
    var views: [String: [String: QuorumView]] = [:]

    /// Why one of its cells cannot spare a pod; nil if all can.
    func need(for pod: PodUpdate.Pod) -> String? {
        guard !views.isEmpty else { return "no pod responds on its monitoring port, which must be open to the updater" }
        for container in pod.ports.keys.sorted() {
            guard let need = Self.need(for: pod.name, among: views[container] ?? [:]) else { continue }
            return pod.ports.count > 1 ? "in cell \(container), \(need)" : need
        }
        return nil
    }

    private static func need(for pod: String, among views: [String: QuorumView]) -> String? {
        let leaders: [QuorumView] = views.values.filter(\.isOfLeader).sorted { $0.node < $1.node }
        // A member that does not run is of no use to a cell without a leader, and the update may be its repair.
        guard !leaders.isEmpty else { return views[pod] == nil ? nil : "no leader responds" }
        let drained: [String] = views.values.flatMap(\.members).filter(\.drained).map(\.name)
        let responding: [String] = views.values.map(\.node)
        for var view in leaders {
            for place in view.members.indices where drained.contains(view.members[place].name) {
                view.members[place].drained = true
            }
            let names: [String] =
                views[pod].map { [$0.node] } ?? view.members.map(\.name).filter { !responding.contains($0) }
            if let need = names.compactMap({ view.need(for: $0, during: .restart) }).first { return need }
        }
        return nil
    }
}

extension PodMembers {
    private static let timeout: Duration = .seconds(5)

    init(asking pods: [PodUpdate.Pod]) throws {
        self.init()
        for pod in pods {
            guard let host = pod.host else { continue }
            for (container, port) in pod.ports {
                guard let view = try Self.view(at: NodeEndpoint(host: host, port: port)) else { continue }
                views[container, default: [:]][pod.name] = view
            }
        }
    }

    /// Nil if nothing responds there.
    private static func view(at place: NodeEndpoint) throws -> QuorumView? {
        guard let response = try get(AdminRoutes.shared.quorum.stem, at: place) else { return nil }
        guard response.status != 404 else {
            throw KubernetesClient.Delay(description: "\(place) has no /quorum: upgrade its cell to 0.5.0 first")
        }
        guard response.status == 200 else { return nil }
        do { return try QuorumView(response: response) } catch {
            throw KubernetesClient.Delay(description: "the response of \(place) is malformed")
        }
    }

    private static func get(_ path: String, at place: NodeEndpoint) throws -> HTTPResponse? {
        guard let request = HTTPClientRequest(method: "GET", url: "http://\(place)\(path)") else {
            throw KubernetesClient.Delay(description: "\(place) is no address for a request")
        }
        do { return try SecureRequest.send(request, authority: nil, timeout: timeout) } catch is HTTPClientFailure {
            return nil
        }
    }
}
