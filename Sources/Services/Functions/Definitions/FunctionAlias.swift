import EventModel
import Router
import SansIO

/// A name for a version, which may give a share of its invocations to a second one.
package struct FunctionAlias: Sendable, Equatable {
    package var version: String = FunctionVersion.latest
    package var description: String = ""
    /// `AdditionalVersionWeights`, with at most one entry.
    package var weights: JSONObject = JSONObject()
    package var revision: String = ""

    package init() {}

    package var versions: [String] { [version] + weights.members.map(\.key) }

    /// The version that runs a request. All attempts of a delivery get the same.
    func version(for requestID: String) -> String {
        guard let second = weights.members.first, let weight = second.value.double else { return version }
        var generator = SeededGenerator(seed: Fingerprint.of(requestID.utf8))
        return Double.random(in: 0..<1, using: &generator) < weight ? second.key : version
    }

    var json: JSONValue {
        .object([
            "version": .string(version), "description": .string(description), "weights": .object(weights),
            "revision": .string(revision),
        ])
    }

    init?(_ object: JSONObject) {
        guard let version = object["version"]?.string, let description = object["description"]?.string,
            let weights = object["weights"]?.object, let revision = object["revision"]?.string
        else { return nil }
        (self.version, self.description, self.weights, self.revision) = (version, description, weights, revision)
    }
}
