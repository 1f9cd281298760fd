import EventModel
import SansIO

/// The method and the path of an operation of a REST-JSON service.
///
/// The fields of GET and DELETE that the path does not take go into the query. Those of other methods go into the body, except
/// `Qualifier`.
struct RESTRoute: Sendable {
    let operation: String
    let method: String
    /// With `{Field}` for a segment that the input gives.
    private let path: String
    /// Whether the names in the query begin in lower case, unlike those of the fields.
    private let lowersQuery: Bool

    init(_ operation: String, _ method: String, _ path: String, lowersQuery: Bool = false) {
        self.operation = operation
        self.method = method
        self.path = path
        self.lowersQuery = lowersQuery
    }

    var hasBody: Bool { method != "GET" && method != "DELETE" }

    /// The path and the query. What remains of `fields` is the body.
    func target(taking fields: inout JSONObject) throws(CallFailure) -> String {
        var target: String = ""
        for segment in path.split(separator: "/") {
            guard segment.first == "{" else {
                target += "/\(segment)"
                continue
            }
            let name: String = String(segment.dropFirst().dropLast())
            // Without the segment, the path would be that of another operation.
            guard let text: String = fields[name]?.string, !text.isEmpty else {
                throw CallFailure(.refused, "\(operation) needs a \(name) that is not empty.")
            }
            target += "/\(PercentEncoding.encode(text))"
            fields[name] = nil
        }
        var query: [String] = []
        for field in fields.members where !hasBody || field.key == "Qualifier" {
            for value in field.value.array ?? [field.value] where !value.isNull {
                query.append("\(queryName(of: field.key))=\(PercentEncoding.encode(value.string ?? value.text))")
            }
            fields[field.key] = nil
        }
        return query.isEmpty ? target : "\(target)?\(query.joined(separator: "&"))"
    }

    private func queryName(of field: String) -> String {
        if operation == "ListSchedules", field == "GroupName" { return "ScheduleGroup" }
        return lowersQuery ? field.prefix(1).lowercased() + String(field.dropFirst()) : field
    }
}

extension RESTRoute {
    private static let function: String = "/2015-03-31/functions/{FunctionName}"
    private static let mappings: String = "/2015-03-31/event-source-mappings"
    private static let concurrency: String = "/2017-10-31/functions/{FunctionName}/concurrency"
    private static let invokeConfig: String = "/2019-09-25/functions/{FunctionName}/event-invoke-config"

    static let lambda: [RESTRoute] = [
        RESTRoute("AddPermission", "POST", "\(function)/policy"),
        RESTRoute("CreateAlias", "POST", "\(function)/aliases"),
        RESTRoute("CreateEventSourceMapping", "POST", mappings),
        RESTRoute("CreateFunction", "POST", "/2015-03-31/functions"),
        RESTRoute("DeleteAlias", "DELETE", "\(function)/aliases/{Name}"),
        RESTRoute("DeleteEventSourceMapping", "DELETE", "\(mappings)/{UUID}"),
        RESTRoute("DeleteFunction", "DELETE", function),
        RESTRoute("DeleteFunctionConcurrency", "DELETE", concurrency),
        RESTRoute("DeleteFunctionEventInvokeConfig", "DELETE", invokeConfig),
        RESTRoute("GetAlias", "GET", "\(function)/aliases/{Name}"),
        RESTRoute("GetCodePart", "POST", "/busbar/functions/{FunctionName}/code"),
        RESTRoute("GetEventSourceMapping", "GET", "\(mappings)/{UUID}"),
        RESTRoute("GetFunction", "GET", function),
        RESTRoute("GetFunctionConfiguration", "GET", "\(function)/configuration"),
        RESTRoute("GetFunctionEventInvokeConfig", "GET", invokeConfig),
        RESTRoute("GetPolicy", "GET", "\(function)/policy"),
        RESTRoute("ListAliases", "GET", "\(function)/aliases"),
        RESTRoute("ListEventSourceMappings", "GET", mappings),
        RESTRoute("ListFunctions", "GET", "/2015-03-31/functions"),
        RESTRoute("ListTags", "GET", "/2017-03-31/tags/{Resource}"),
        RESTRoute("ListVersionsByFunction", "GET", "\(function)/versions"),
        RESTRoute("PublishVersion", "POST", "\(function)/versions"),
        RESTRoute("PutFunctionConcurrency", "PUT", concurrency),
        RESTRoute("PutFunctionEventInvokeConfig", "PUT", invokeConfig),
        RESTRoute("RemovePermission", "DELETE", "\(function)/policy/{StatementId}"),
        RESTRoute("TagResource", "POST", "/2017-03-31/tags/{Resource}"),
        RESTRoute("UntagResource", "DELETE", "/2017-03-31/tags/{Resource}", lowersQuery: true),
        RESTRoute("UpdateAlias", "PUT", "\(function)/aliases/{Name}"),
        RESTRoute("UpdateEventSourceMapping", "PUT", "\(mappings)/{UUID}"),
        RESTRoute("UpdateFunctionCode", "PUT", "\(function)/code"),
        RESTRoute("UpdateFunctionConfiguration", "PUT", "\(function)/configuration"),
    ]

    static let scheduler: [RESTRoute] = [
        RESTRoute("CreateSchedule", "POST", "/schedules/{Name}"),
        RESTRoute("CreateScheduleGroup", "POST", "/schedule-groups/{Name}"),
        RESTRoute("DeleteSchedule", "DELETE", "/schedules/{Name}", lowersQuery: true),
        RESTRoute("DeleteScheduleGroup", "DELETE", "/schedule-groups/{Name}", lowersQuery: true),
        RESTRoute("GetSchedule", "GET", "/schedules/{Name}", lowersQuery: true),
        RESTRoute("GetScheduleGroup", "GET", "/schedule-groups/{Name}"),
        RESTRoute("ListScheduleGroups", "GET", "/schedule-groups"),
        RESTRoute("ListSchedules", "GET", "/schedules"),
        RESTRoute("ListTagsForResource", "GET", "/tags/{ResourceArn}"),
        RESTRoute("TagResource", "POST", "/tags/{ResourceArn}"),
        RESTRoute("UntagResource", "DELETE", "/tags/{ResourceArn}"),
        RESTRoute("UpdateSchedule", "PUT", "/schedules/{Name}"),
    ]

    static let pipes: [RESTRoute] = [
        RESTRoute("CreatePipe", "POST", "/v1/pipes/{Name}"),
        RESTRoute("DeletePipe", "DELETE", "/v1/pipes/{Name}"),
        RESTRoute("DescribePipe", "GET", "/v1/pipes/{Name}"),
        RESTRoute("ListPipes", "GET", "/v1/pipes"),
        RESTRoute("ListTagsForResource", "GET", "/tags/{resourceArn}"),
        RESTRoute("StartPipe", "POST", "/v1/pipes/{Name}/start"),
        RESTRoute("StopPipe", "POST", "/v1/pipes/{Name}/stop"),
        RESTRoute("TagResource", "POST", "/tags/{resourceArn}"),
        RESTRoute("UntagResource", "DELETE", "/tags/{resourceArn}"),
        RESTRoute("UpdatePipe", "PUT", "/v1/pipes/{Name}"),
    ]
}
