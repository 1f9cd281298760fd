import AWSWire
import EventModel

/// The tag operations, which serve every resource type of `lambda`.
extension FunctionService {
    func addTagOperations() {
        let path = "/2017-03-31/tags/{Resource}"
        let keys = [WireMember("TagKeys", as: "tagKeys", .list(.text))]
        let bindings = [
            ("ListTags", RESTBinding("GET", path)), ("TagResource", RESTBinding("POST", path, status: 204)),
            ("UntagResource", RESTBinding("DELETE", path, query: keys, status: 204)),
        ]
        for (name, binding) in bindings {
            addChange(name, binding) { [unowned self] call, answer throws(AWSError) in
                let type = call.input["Resource"]?.string.flatMap { ARN($0) }?.resource.prefix { $0 != ":" }
                if let other = parts.first(where: { $0.resourceType[...] == type })?.model.operations[name] {
                    return other.run(call, answer)
                }
                throw AWSError(.functionParameter, "The ARN names no resource that can have tags.")
            }
        }
    }
}
