import EventModel
import SansIO
import ServiceKit
import StorePorts

/// A pipe as it is stored (spec: pipes §1).
package struct Pipe: TaggedRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("pipe")
    package static let restoration: Restoration = .goesBack
    package static let pluralName: String = "pipes"
    package static let maximumTags: Int = 50
    package static let maximumPerRegion: Int = 1_000

    package let source: ARN
    package var target: ARN
    package var enrichment: ARN?
    package var role: String
    package var description: String?
    /// `SourceParameters`, `EnrichmentParameters` and `TargetParameters` as a JSON text, which ``boundKey`` encrypts.
    package var parameters: String = "{}"
    /// `KmsKeyIdentifier` as given.
    package var keyIdentifier: String?
    /// The ARN of the key that it named.
    package var boundKey: String?
    package var logConfiguration: JSONValue?
    package var state: PipeState = .stopped
    /// For a pipe that was created stopped: `creating` until its source has been checked, and then nil or `createFailed`.
    package var stoppedCreation: PipeState?
    /// Why the state is a failed one.
    package var stateReason: String?
    package let created: Timestamp
    package var modified: Timestamp
    package var tags: [Tag] = []

    /// The state that the owner sees.
    package var currentState: PipeState { stoppedCreation ?? state }

    /// The patterns of its filters; none if a key protects them.
    package var unencryptedPatterns: [String] {
        guard boundKey == nil, let object = JSONObject(untrusted: Array(parameters.utf8)) else { return [] }
        let filters: [JSONValue] =
            object["SourceParameters"]?.object?["FilterCriteria"]?.object?["Filters"]?.array ?? []
        return filters.compactMap { $0.object?["Pattern"]?.string }
    }

    package init(source: ARN, target: ARN, role: String, created: Timestamp) {
        self.source = source
        self.target = target
        self.role = role
        self.created = created
        modified = created
    }

    package init?(_ object: JSONObject) {
        func arn(_ field: String) -> ARN? { object[field]?.string.flatMap { ARN($0) } }
        func time(_ field: String) -> Timestamp? { object[field]?.integer.map { Timestamp(milliseconds: Int64($0)) } }
        guard let source = arn("source"), let target = arn("target"), let role = object["role"]?.string,
            let created = time("created"), let modified = time("modified"),
            let parameters = object["parameters"]?.string, let state = object["state"]?.string.flatMap(PipeState.init),
            object["enrichment"] == nil || arn("enrichment") != nil
        else { return nil }
        self.init(source: source, target: target, role: role, created: created)
        self.modified = modified
        self.parameters = parameters
        self.state = state
        enrichment = arn("enrichment")
        description = object["description"]?.string
        keyIdentifier = object["keyIdentifier"]?.string
        boundKey = object["boundKey"]?.string
        logConfiguration = object["logConfiguration"]
        stateReason = object["stateReason"]?.string
        stoppedCreation = object["stoppedCreation"]?.string.flatMap(PipeState.init)
    }

    package var object: JSONObject {
        var object: JSONObject = [
            "source": .string(source.description), "target": .string(target.description), "role": .string(role),
            "parameters": .string(parameters), "state": .string(state.rawValue),
            "created": .integer(created.milliseconds), "modified": .integer(modified.milliseconds),
        ]
        object["enrichment"] = enrichment.map { .string($0.description) }
        object["description"] = description.map(JSONValue.string)
        object["keyIdentifier"] = keyIdentifier.map(JSONValue.string)
        object["boundKey"] = boundKey.map(JSONValue.string)
        object["logConfiguration"] = logConfiguration
        object["stateReason"] = stateReason.map(JSONValue.string)
        object["stoppedCreation"] = stoppedCreation.map { .string($0.rawValue) }
        return object
    }

    /// Ends the transition, with the reason if the source cannot be read.
    mutating func endTransition(refusal: String?) {
        let failed: PipeState? = refusal == nil ? nil : currentState.failure
        if state == .stopped { stoppedCreation = failed } else { state = failed ?? .running }
        stateReason = refusal
    }

    /// Records a request of the owner. Each has a time of its own, by which the versions of a pipe differ.
    package mutating func change(to state: PipeState, at now: Timestamp) {
        self.state = state
        stoppedCreation = nil
        stateReason = nil
        modified = max(Timestamp(milliseconds: now.milliseconds), modified + .milliseconds(1))
    }
}

extension ResourceKey {
    /// The key of a pipe; nil for any other ARN.
    package init?(pipe arn: ARN) {
        guard arn.service == "pipes", arn.resource.hasPrefix("pipe/"), let account = AccountID(arn.account) else {
            return nil
        }
        self.init(Pipe.kind, region: arn.region, account: account, name: String(arn.resource.dropFirst("pipe/".count)))
    }

    package var pipeARN: String { "arn:\(ARN.partition(of: region)):pipes:\(region):\(account):pipe/\(name)" }
}
