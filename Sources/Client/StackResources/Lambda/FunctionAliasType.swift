import EventModel
import StackCalls
import StackTemplates
import TemplateTree

/// `AWS::Lambda::Alias`. A template lists the weights, and the API has them by version.
struct FunctionAliasType: TableDrivenType {
    private static let weights: String = "AdditionalVersionWeights"
    private static let weight: PropertyShape = .object([
        PropertyRule("FunctionVersion", isRequired: true), PropertyRule("FunctionWeight", isRequired: true),
    ])

    let schema: ResourceSchema = ResourceSchema(
        "AWS::Lambda::Alias",
        naming: ResourceSchema.Naming("Name", maximumLength: 128),
        properties: [
            PropertyRule("Name", isRequired: true), PropertyRule("FunctionName", isRequired: true, replaces: true),
            PropertyRule("FunctionVersion", isRequired: true), PropertyRule("Description"),
            PropertyRule(
                "RoutingConfig",
                .object([PropertyRule(FunctionAliasType.weights, .list(FunctionAliasType.weight))])
            ),
            PropertyRule("ProvisionedConcurrencyConfig", .unsupported("your workers run the function")),
        ],
        attributes: ["AliasArn"]
    )
    let row: OperationRow = OperationRow(.lambda, "Alias", readVerb: "Get").with { $0.keys = ["Name", "FunctionName"] }

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        let named: StackValue = try site.namingFunction(in: properties)
        guard let routing = named["RoutingConfig"], let list = routing[Self.weights], var entries = list.list else {
            return named
        }
        for index in entries.indices {
            guard var weight = entries[index]["FunctionWeight"], let text = weight.text else { continue }
            guard let share = Double(text), (0.0...1.0).contains(share) else {
                throw TemplateErrors([weight.error("FunctionWeight must be from 0.0 to 1.0")])
            }
            weight.content = .scalar(.string(String(share)))
            entries[index] = entries[index].setting("FunctionWeight", to: weight)
        }
        let converted: StackValue = StackValue(line: list.line, .list(entries))
        return named.setting("RoutingConfig", to: routing.setting(Self.weights, to: converted))
    }

    func adjust(request: inout JSONObject, live: JSONObject?) {
        guard let routing = request["RoutingConfig"]?.object else { return }
        var byVersion: JSONObject = JSONObject()
        for entry in (routing[Self.weights]?.array ?? []).compactMap(\.object) {
            let share: Double = Double(entry["FunctionWeight"]?.spelling ?? "") ?? .nan
            byVersion[entry["FunctionVersion"]?.spelling ?? ""] = share.isFinite ? .number(String(share)) : .null
        }
        request["RoutingConfig"] = .object([Self.weights: .object(byVersion)])
    }

    func adjust(output: inout JSONObject) {
        let members: [JSONObject.Member] = output["RoutingConfig"]?.object?[Self.weights]?.object?.members ?? []
        let entries: [JSONValue] = members.map {
            .object(["FunctionVersion": .string($0.key), "FunctionWeight": $0.value])
        }
        output["RoutingConfig"] = .object([Self.weights: .array(entries)])
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        guard row.keys.allSatisfy({ spec.properties[$0] != nil }), var live = try readByTable(spec, at: site) else {
            return nil
        }
        live.properties["FunctionName"] = spec.properties["FunctionName"]
        live.identity = try Self.referringByARN(live.identity)
        return live
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        try Self.referringByARN(try createByTable(spec, at: site))
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        try Self.referringByARN(try updateByTable(live, from: former, to: spec, at: site))
    }

    private static func referringByARN(_ identity: ResourceIdentity) throws(CallFailure) -> ResourceIdentity {
        ResourceIdentity(reference: try identity.attributes.requiredText("AliasArn"), attributes: identity.attributes)
    }
}
