import Foundation
import Testing
import Yams

/// The parts of each manifest for Kubernetes belong together.
@Suite struct ManifestTests {
    /// The objects of a manifest, by kind.
    private static func objects(_ name: String) throws -> [String: [Node]] {
        let text = try String(
            contentsOf: Repository.root.appending(path: "deploy/kubernetes/\(name).yaml"),
            encoding: .utf8
        )
        return Dictionary(grouping: try Yams.compose_all(yaml: text)) { $0["kind"]?.string ?? "" }
    }

    /// The texts at all places of a key within a value.
    private static func texts(_ key: String, in node: Node?) -> Set<String> {
        guard let node else { return [] }
        if let sequence = node.sequence { return sequence.reduce(into: []) { $0.formUnion(texts(key, in: $1)) } }
        return (node.mapping.map(Array.init) ?? []).reduce(into: []) { found, member in
            if member.key.string == key, let text = member.value.scalar?.string { found.insert(text) }
            found.formUnion(texts(key, in: member.value))
        }
    }

    @Test func everyFileIsYAML() throws {
        let paths = (Repository.trackedFiles ?? []).filter { $0.hasPrefix("deploy/") && $0.hasSuffix(".yaml") }
        for path in paths where !path.hasPrefix("deploy/chart/templates/") {
            let text = try String(contentsOf: Repository.root.appending(path: path), encoding: .utf8)
            #expect(try !Array(Yams.compose_all(yaml: text)).isEmpty, "\(path)")
        }
    }

    @Test(arguments: ["node", "cell", "edge"]) func partsBelongTogether(name: String) throws {
        let objects = try Self.objects(name)
        let set = try #require(objects["StatefulSet"]?.first)
        let pod = try #require(set["spec"]?["template"])
        let container = try #require(pod["spec"]?["containers"]?.sequence?.first)
        let ports = Self.texts("name", in: container["ports"])
        #expect(container["image"]?.string == "busbar:latest")

        let services = objects["Service"] ?? []
        #expect(services.contains { $0["metadata"]?["name"] == set["spec"]?["serviceName"] })
        #expect(services.allSatisfy { $0["spec"]?["selector"] == pod["metadata"]?["labels"] })
        #expect(Self.texts("targetPort", in: .init(services)).isSubset(of: ports))
        for kind in ["NetworkPolicy", "PodDisruptionBudget"] {
            for object in objects[kind] ?? [] {
                let selector = object["spec"]?["podSelector"] ?? object["spec"]?["selector"]
                #expect(selector?["matchLabels"] == pod["metadata"]?["labels"])
            }
        }
        #expect(Self.texts("port", in: objects["NetworkPolicy"]?.first) == ports)
        for probe in ["startupProbe", "livenessProbe", "readinessProbe"] {
            #expect(Self.texts("port", in: container[probe]).isSubset(of: ports), "\(probe)")
        }
        let volumes = Self.texts("name", in: pod["spec"]?["volumes"])
            .union(Self.texts("name", in: set["spec"]?["volumeClaimTemplates"]))
        #expect(Self.texts("name", in: container["volumeMounts"]).isSubset(of: volumes))
    }

    /// Kubernetes ends a pod that takes longer.
    @Test(arguments: ["node", "cell", "edge"]) func podsMayTakeAsLongAsUnderSystemd(name: String) throws {
        let pod = try #require(try Self.objects(name)["StatefulSet"]?.first?["spec"]?["template"]?["spec"])
        let unit = Repository.root.appending(path: "deploy/systemd/busbar@.service")
        let seconds = try #require(pod["terminationGracePeriodSeconds"]?.int)
        #expect(try String(contentsOf: unit, encoding: .utf8).contains("\nTimeoutStopSec=\(seconds)s\n"))
    }

    /// Namespaces whose Pod Security is `restricted` refuse other pods.
    @Test(arguments: ["node", "cell", "edge"]) func restrictedNamespacesAdmitThePods(name: String) throws {
        let pod = try #require(try Self.objects(name)["StatefulSet"]?.first?["spec"]?["template"]?["spec"])
        #expect(pod["securityContext"]?["runAsNonRoot"]?.bool == true)
        #expect(pod["securityContext"]?["seccompProfile"]?["type"]?.string == "RuntimeDefault")
        for container in try #require(pod["containers"]?.sequence) {
            let context = try #require(container["securityContext"])
            #expect(context["allowPrivilegeEscalation"]?.bool == false)
            #expect(context["capabilities"]?["drop"]?.sequence?.compactMap(\.string) == ["ALL"])
        }
    }

    /// Compose 1.29, which Debian 12 has, refuses any other key at the top, such as `name`.
    @Test func composeOfDebian12ReadsTheFile() throws {
        let path = Repository.root.appending(path: "deploy/compose/compose.yaml")
        let file = try #require(try Yams.compose(yaml: String(contentsOf: path, encoding: .utf8))?.mapping)
        let keys = file.compactMap(\.key.string).filter { !$0.hasPrefix("x-") }
        #expect(Set(keys).isSubset(of: ["version", "services", "networks", "volumes", "secrets", "configs"]))
    }
}
