import AWSWire
import Authorization
import EventModel
import Mappings
import Router
import ServiceKit

extension MappingService {
    static func tags(in call: APICall, required: Bool) throws(AWSError) -> [Tag] {
        var checker = ConstraintChecker(call.input)
        let map = checker.object("Tags", required: required)
        try checker.finish()
        return try FunctionService.tags(map)
    }

    func listTags(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let tags = table[try tagged(call, "ListTags")]?.tags ?? []
        respond(.success(["Tags": FunctionService.json(tags)]))
    }

    func tag(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let tags = try Self.tags(in: call, required: true)
        changeTags(of: try tagged(call, "TagResource", tags.requestContext), respond) { $0.merging(tags) }
    }

    func untag(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let keys = checker.strings("TagKeys", required: true, element: 1...128) ?? []
        try checker.finish()
        let key = try tagged(call, "UntagResource", [("aws:TagKeys", keys)])
        changeTags(of: key, respond) { $0.merging([], removing: keys) }
    }

    private func tagged(_ call: APICall, _ action: String, _ context: ConditionValues = []) throws(AWSError)
        -> ResourceKey
    {
        guard let key = call.input["Resource"]?.string.flatMap({ ARN($0) }).flatMap(ResourceKey.init(mappingARN:)),
            key.account == call.caller.account, key.region == call.region
        else { throw AWSError(.functionParameter, "Name a mapping of your account in \(call.region).") }
        try authorize(call, action, on: router.mappings.resolve(key).resource, context: context)
        guard table[key] != nil else { throw MappingFailure(.notFound(key)).error }
        return key
    }

    private func changeTags(of key: ResourceKey, _ respond: @escaping Respond, _ change: @escaping ([Tag]) -> [Tag]) {
        table.put(key) { current throws(MappingFailure) in
            guard var mapping = current else { throw MappingFailure(.notFound(key)) }
            mapping.tags = change(mapping.tags)
            return mapping
        } completion: { result in
            respond(result.map { _ in nil }.mapError(\.error))
        }
    }
}
