import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

extension ResourceTypes {
    static let lambdaTypes: [any ResourceType] = [
        FunctionType(), FunctionPermissionType(), MappingType(), FunctionVersionType(), FunctionAliasType(),
        InvokeConfigType(),
    ]
}

/// What the types of Lambda share.
extension ResourceSite {
    static let lambdaTags: TagCalls = {
        var calls: TagCalls = TagCalls(.lambda, resourceField: "Resource", form: .map)
        calls.listing = "ListTags"
        return calls
    }()

    /// `NAME` or `NAME:QUALIFIER` for a function of this account and region, however it is written.
    func shortName(ofFunction text: String) -> String {
        let prefixes: [String] = ["arn:\(partition):lambda:\(region):\(account):function:", "\(account):function:"]
        guard let prefix = prefixes.first(where: text.hasBytePrefix) else { return text }
        return String(decoding: text.utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
    }

    /// Prepares properties that name a function, so that another spelling of it is no change. Neither it nor `keys` may be secret.
    func namingFunction(in properties: StackValue, keys: [String] = []) throws(TemplateErrors) -> StackValue {
        try TemplateErrors.throwIfAny(properties.secrecyErrors(in: ["FunctionName"] + keys))
        guard let name = properties["FunctionName"], let text = name.text else { return properties }
        return properties.setting("FunctionName", to: StackValue(.string(shortName(ofFunction: text)), line: name.line))
    }

    /// The configurations of `$LATEST` and of the published versions; none if the function does not exist.
    func versions(ofFunction name: String) throws(CallFailure) -> [JSONObject] {
        let input: JSONObject = ["FunctionName": .string(name)]
        do throws(CallFailure) {
            return try caller.list(.lambda, "ListVersionsByFunction", input, items: "Versions", paging: .nextMarker)
                .compactMap(\.object)
        } catch {
            guard error.kind == .missing else { throw error }
            return []
        }
    }
}
