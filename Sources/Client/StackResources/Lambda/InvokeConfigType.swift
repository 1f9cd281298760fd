import EventModel
import StackCalls
import StackTemplates
import TemplateTree

/// `AWS::Lambda::EventInvokeConfig`.
struct InvokeConfigType: TableDrivenType {
    private static let destination: PropertyShape = .object([PropertyRule("Destination", isRequired: true)])
    private static let destinations: PropertyShape = .object([
        PropertyRule("OnSuccess", destination), PropertyRule("OnFailure", destination),
    ])

    let schema: ResourceSchema = ResourceSchema(
        "AWS::Lambda::EventInvokeConfig",
        properties: [
            PropertyRule("FunctionName", isRequired: true, replaces: true),
            PropertyRule("Qualifier", isRequired: true, replaces: true),
            PropertyRule("MaximumRetryAttempts", .integer, allowed: .range(0...2)),
            PropertyRule("MaximumEventAgeInSeconds", .integer, allowed: .range(60...21_600)),
            PropertyRule("DestinationConfig", InvokeConfigType.destinations),
        ]
    )
    let row: OperationRow = OperationRow(.lambda, "FunctionEventInvokeConfig", readVerb: "Get").with {
        $0.create = "PutFunctionEventInvokeConfig"
        $0.update = "PutFunctionEventInvokeConfig"
        $0.keys = ["FunctionName", "Qualifier"]
        $0.mergesUpdates = false
    }

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        try site.namingFunction(in: properties, keys: ["Qualifier"])
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        guard row.keys.allSatisfy({ spec.properties[$0] != nil }), var live = try readByTable(spec, at: site) else {
            return nil
        }
        for key in row.keys { live.properties[key] = spec.properties[key] }
        live.identity = try Self.identity(of: spec)
        return live
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        _ = try createByTable(spec, at: site)
        return try Self.identity(of: spec)
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        _ = try updateByTable(live, from: former, to: spec, at: site)
        return try Self.identity(of: spec)
    }

    private static func identity(of spec: ResourceSpec) throws(CallFailure) -> ResourceIdentity {
        ResourceIdentity(reference: "\(try spec.text("FunctionName"))|\(try spec.text("Qualifier"))")
    }
}
