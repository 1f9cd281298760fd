import AWSWire
import Authorization
import EventModel
import Functions
import Logs
import Router
import ServiceKit

/// The role of a function is no way around a caller's Deny on a log group other than the function's own.
extension FunctionService {
    private static let sourceKeys: [String] = ["aws:SourceArn", "aws:SourceAccount"]
    static let createGroup: DeclaredAction = DeclaredAction("logs:CreateLogGroup", on: ["log-group"], keys: sourceKeys)
    static let createStream: DeclaredAction = DeclaredAction(
        "logs:CreateLogStream",
        on: ["log-stream"],
        keys: sourceKeys
    )
    static let putLines: DeclaredAction = DeclaredAction("logs:PutLogEvents", on: ["log-stream"], keys: sourceKeys)

    /// Checks a caller whose settings give a function another log group, or another role to write there.
    func checkLogging<Fields>(_ settings: FunctionSettings, _ request: Request<FunctionAddress, Fields>)
        throws(AWSError)
    {
        let function: FunctionAddress = request.address
        let former: FunctionVersion? = functions.function(function)?.deployment?.latest
        let formerGroup: String = Self.logGroup(in: former?.settings ?? [:], function)
        let keepsGroup: Bool = settings.fields["LoggingConfig"] == nil
        let name: String = keepsGroup ? formerGroup : Self.logGroup(in: settings.fields, function)
        guard let role = settings.fields["Role"]?.string ?? former?.role, LogGroup.isName(name),
            !name.utf8.elementsEqual(formerGroup.utf8) || role != former?.role
        else { return }
        let group: ResourceKey = logs.groups.table.key(name, of: function.account, region: function.region)
        guard let text = logDenial(at: StreamAddress(group, ""), request) else { return }
        // A placeholder gets no session, so the right to pass it exempts nobody.
        let isReal: Bool = router.decider.role(role) != nil
        let resource: PolicyResource? = isReal ? router.resources.role(role, in: function.region)?.resource : nil
        try request.access.requireUse(of: resource, by: FunctionAuthority.principal, for: function.arn) {
            () throws(AWSError) in
            throw AWSError(.functionAccessDenied, text)
        }
    }

    /// The Deny that keeps the caller from sending a function's output to a stream; nil if there is none.
    func logDenial<Fields>(at stream: StreamAddress, _ request: Request<FunctionAddress, Fields>) -> String? {
        let function: FunctionAddress = request.address
        guard stream.group.name != Self.logGroup(in: [:], function), !PolicyDecider.isRoot(request.call.caller.arn)
        else { return nil }
        let source: ConditionValues = [
            ("aws:SourceArn", [function.arn]), ("aws:SourceAccount", [function.account.description]),
        ]
        func denial(_ action: DeclaredAction, _ address: StreamAddress) -> String? {
            let resource: PolicyResource = logs.access.resource(address)
            return request.access.refusal(of: action.name, on: resource, conditions: source, needsAllow: false)
        }
        if let text = denial(Self.putLines, stream) ?? denial(Self.createStream, stream) { return text }
        guard logs.groups.table[stream.group] == nil else { return nil }
        return denial(Self.createGroup, StreamAddress(stream.group, ""))
    }
}
