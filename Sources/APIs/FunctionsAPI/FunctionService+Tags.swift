import AWSWire
import Authorization
import EventModel
import Functions
import Mappings
import ServiceKit

/// The tags of functions and mappings.
extension FunctionService {
    private enum Tagged {
        case function(FunctionAddress)
        case mapping(ResourceKey)
    }

    private static let tooManyTags: String = "Number of tags exceeds resource tag limit."

    static let tags: TagDialect = {
        var dialect = TagDialect(tooMany: .parameter(tooManyTags))
        (dialect.entry, dialect.maximumKeys, dialect.removedKeyLength) = (nil, 200, nil)
        return dialect
    }()

    var tagOperations: [DeclaredOperation] {
        let path = "/2017-03-31/tags/{Resource}"
        return [
            AWSOperation("ListTags", on: tagged("ListTags"), audit: .read, rest: RESTBinding("GET", path)).returning {
                [self] request throws(AWSError) in
                switch request.address {
                case .function(let address): ["Tags": Self.tags.json(try existing(address).deployment?.tags ?? [])]
                case .mapping(let key): ["Tags": Self.tags.json(try existing(key).tags)]
                }
            },
            AWSOperation(
                "TagResource",
                on: tagged("TagResource"),
                audit: .change("Resource Tags{}", name: "TagResource20170331v2"),
                rest: RESTBinding("POST", path, status: 204),
                decode: Self.tags.additions
            ).addingTags().run(editTags),
            AWSOperation(
                "UntagResource",
                on: tagged("UntagResource"),
                audit: .change("Resource TagKeys", name: "UntagResource20170331v2"),
                rest: RESTBinding("DELETE", path, query: [.init("TagKeys", as: "tagKeys", .list(.text))], status: 204),
                decode: Self.tags.removals
            ).removingTags().run(editTags),
        ]
    }

    private func tagged(_ operation: String) -> Resolver<Tagged> {
        Resolver<Tagged>(["eventSourceMapping", "function"]) { [self] call throws(AWSError) in
            let text = call.input["Resource"]?.string ?? ""
            let arn = ARN(text)
            switch arn?.resource.prefix(while: { $0 != ":" }) {
            case "function":
                var input = ConstraintChecker(["FunctionName": .string(text)])
                let name = Self.name(&input)
                try input.finish()
                return try whole(Self.reference(name, call), for: operation).map(Tagged.function)
            case "event-source-mapping":
                guard let key = arn.flatMap(ResourceKey.init(mappingARN:)), key.account == call.caller.account,
                    key.region == call.region
                else { throw .parameter("Name a mapping of your account in \(call.region).") }
                return mappingCatalog.resolve(key).map(Tagged.mapping)
            default: throw .parameter("The ARN names no resource that can have tags.")
            }
        }
    }

    private func editTags(_ request: Request<Tagged, TagEdit>, _ respond: @escaping Respond) {
        let tags = request.fields
        switch request.address {
        case .function(let address):
            change(address, respond) { edit throws(DeploymentFault) in
                edit.deployment.tags = tags.apply(to: edit.deployment.tags)
                guard edit.deployment.tags.count <= TagList.maximumTags else { throw .invalid(Self.tooManyTags) }
                return nil
            }
        case .mapping(let key):
            mappings.put(key) { current throws(MappingFailure) in
                guard var mapping = current else { throw MappingFailure(.notFound(key)) }
                mapping.tags = tags.apply(to: mapping.tags)
                return mapping
            } completion: { result in
                respond(result.map { _ in nil }.mapError(\.error))
            }
        }
    }
}
