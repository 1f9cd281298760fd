import AWSWire
import EventModel
import KeyManagement
import Pipes
import Router
import SansIO
import ServiceKit
import StorePorts

extension PipeService {
    private static let currentStates: [String] =
        PipeState.allCases.map(\.rawValue) + [
            "DELETING", "STOPPING", "STOP_FAILED", "DELETE_FAILED", "CREATE_ROLLBACK_FAILED", "DELETE_ROLLBACK_FAILED",
            "UPDATE_ROLLBACK_FAILED",
        ]

    func describe(_ key: ResourceKey, _ call: APICall, respond: @escaping Respond) throws(AWSError) {
        guard let pipe = pipes.table[key] else { throw .missingPipe(key) }
        var output = summary(of: pipe, at: key)
        if let parameters = try parameters(of: pipe, at: key, call) {
            var source = parameters["SourceParameters"]?.object ?? [:]
            var batching = source["SqsQueueParameters"]?.object ?? [:]
            batching["BatchSize"] = .integer(batching["BatchSize"]?.integer ?? pipe.defaultBatchSize)
            source["SqsQueueParameters"] = .object(batching)
            output.members += parameters.members
            output["SourceParameters"] = .object(source)
        }
        output.put("Description", pipe.description)
        output.put("RoleArn", pipe.role)
        output.put("KmsKeyIdentifier", pipe.keyIdentifier)
        output["LogConfiguration"] = pipe.logConfiguration
        output["Tags"] = Self.map(of: pipe.tags)
        respond(.success(output))
    }

    func list(_ account: AccountID, _ call: APICall, respond: @escaping Respond) throws(AWSError) {
        var input = ConstraintChecker(call.input)
        let page = try Page(&input)
        let prefix = input.string("NamePrefix", length: 1...64, pattern: .name)
        let desired = input.string("DesiredState", oneOf: ["RUNNING", "STOPPED"])
        let current = input.string("CurrentState", oneOf: Self.currentStates)
        let source = input.string("SourcePrefix", length: 1...1_600)
        let target = input.string("TargetPrefix", length: 1...1_600)
        try input.finish()
        func find(_ name: String) -> (pipe: Pipe, key: ResourceKey)? {
            let key = pipes.table.key(name, of: account, region: call.region)
            guard let pipe = pipes.table[key], desired == nil || desired == pipe.state.desired.rawValue,
                current == nil || current == pipes.status(of: pipe, at: key).state,
                source.map({ pipe.source.description.hasPrefix($0) }) ?? true,
                target.map({ pipe.target.description.hasPrefix($0) }) ?? true
            else { return nil }
            return (pipe, key)
        }
        let (names, token) = page.cut(
            pipes.table.names(of: account, region: call.region).filter { find($0) != nil },
            prefix: prefix
        )
        var output: JSONObject = [
            "Pipes": .array(names.compactMap(find).map { .object(summary(of: $0.pipe, at: $0.key)) })
        ]
        output.put("NextToken", token)
        respond(.success(output))
    }

    /// The parameters, if the caller may decrypt them; nil once their key is deleted.
    func parameters(of pipe: Pipe, at key: ResourceKey, _ call: APICall) throws(AWSError) -> JSONObject? {
        let user = KeyUser(call.caller.subject, call.conditionContext)
        if let bound = pipe.boundKey,
            let fault = router.keys.fault(of: bound, .receive, for: .pipe(key.pipeARN), by: user)
        {
            guard fault.isFinal else { throw .pipeKey(fault) }
            return nil
        }
        return pipe.openParameters(at: key, keys: router.keys)
    }

    /// The response to a change.
    func state(of pipe: Pipe, at key: ResourceKey) -> JSONObject {
        [
            "Arn": .string(key.pipeARN), "Name": .string(key.name),
            "DesiredState": .string(pipe.state.desired.rawValue),
            "CurrentState": .string(pipes.status(of: pipe, at: key).state),
            "CreationTime": .integer(pipe.created.milliseconds / 1_000),
            "LastModifiedTime": .integer(pipe.modified.milliseconds / 1_000),
        ]
    }

    private func summary(of pipe: Pipe, at key: ResourceKey) -> JSONObject {
        var output = state(of: pipe, at: key)
        output.put("StateReason", pipes.status(of: pipe, at: key).reason)
        output.put("Source", pipe.source.description)
        output.put("Target", pipe.target.description)
        output.put("Enrichment", pipe.enrichment?.description)
        return output
    }
}
