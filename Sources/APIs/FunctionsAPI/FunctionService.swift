import AWSWire
import Authorization
import EventModel
import Functions
import Logs
import Mappings
import Router
import Sessions

/// The part of the service `lambda` that rules and their owners need, and the operations of workers.
///
/// A node stores the code of a function and never runs it. Workers do, behind `busbar function run`.
public final class FunctionService: APIService {
    static let functionPath: String = "/2015-03-31/functions/{FunctionName}"
    static let qualifier: [WireMember] = [WireMember("Qualifier")]

    let router: EventRouter
    let functions: FunctionCatalog
    let mappingCatalog: MappingCatalog
    let sessions: SessionIssuer
    let logs: LogCatalog
    var inspector: CodeInspector { functions.code.inspector }
    let authority: FunctionAuthority

    /// Creates the service in front of a router that has functions and mappings installed.
    package init(
        router: EventRouter,
        functions: FunctionCatalog,
        mappings: MappingCatalog,
        sessions: SessionIssuer,
        logs: LogCatalog
    ) {
        self.logs = logs
        (self.router, self.functions, mappingCatalog, self.sessions) = (router, functions, mappings, sessions)
        authority = FunctionAuthority(router, mappings: mappings.table)
    }

    /// The names and protocols of the service, without its operations.
    public static var outline: ServiceModel {
        var model = ServiceModel(
            name: "lambda",
            protocols: [.restJSON(hasErrorType: true)],
            throttling: .functionThrottled
        )
        model.accessDenied = .functionAccessDenied
        return model
    }

    /// The service as data.
    public var model: ServiceModel {
        let groups = [
            [invoke, writeOutput], permissionOperations, tagOperations, workerOperations, launchOperations,
            describingOperations,
            deploymentOperations, versionOperations, concurrencyOperations, invokeConfigOperations, mappingOperations,
        ]
        var model = Self.outline.serving(Array(groups.joined()), decider: router.decider)
        model.customRoutes = [.codeUploads(side: inspector.side, digest: inspector.digest)]
        return model
    }

    /// A function of any account, perhaps with a version or alias.
    var anyFunction: Resolver<FunctionReference> {
        Resolver(["function"], name: Self.name) { [router] name, call throws(AWSError) in
            router.resources.function(try Self.reference(name, call))
        }
    }

    /// Declares an operation on a function as a whole.
    func onFunction<Fields>(
        _ operation: String,
        audit: AuditRule,
        rest: RESTBinding,
        decode: @escaping (inout ConstraintChecker) throws(AWSError) -> Fields = { (_: inout ConstraintChecker) in () }
    ) -> AWSOperation<FunctionAddress, Fields> {
        let resolver = Resolver<FunctionAddress>(["function"], name: Self.name) { [self] name, call throws(AWSError) in
            try whole(Self.reference(name, call), for: operation)
        }
        return AWSOperation(operation, on: resolver, audit: audit, rest: rest, decode: decode)
    }

    typealias Name = (function: String, qualifier: String?)

    static func name(_ input: inout ConstraintChecker) -> Name {
        (
            input.string("FunctionName", required: true, length: 1...256, pattern: .function) ?? "",
            input.string("Qualifier", length: 1...128, pattern: .functionQualifier)
        )
    }

    static func reference(_ name: Name, _ call: APICall) throws(AWSError) -> FunctionReference {
        guard var found = FunctionReference(name.function, region: call.region, account: call.caller.account) else {
            throw .parameter("The name of the function is not valid.")
        }
        guard let qualifier = name.qualifier else { return found }
        guard found.qualifier == nil || found.qualifier == qualifier else {
            throw .parameter("The derived qualifier from the function name does not match the specified qualifier.")
        }
        found.qualifier = qualifier
        return found
    }

    func whole(_ named: FunctionReference, for operation: String) throws(AWSError) -> Resolved<FunctionAddress> {
        guard named.qualifier == nil || named.qualifier == FunctionVersion.latest else {
            throw .parameter("\(operation) applies to the function as a whole: name no version or alias.")
        }
        return router.resources.function(FunctionReference(named.function)).map(\.function)
    }

    @discardableResult
    func existing(_ address: FunctionAddress) throws(AWSError) -> Function {
        guard let function = functions.function(address) else { throw .missingFunction(FunctionReference(address)) }
        return function
    }

    func deployment(of address: FunctionAddress) throws(AWSError) -> Deployment {
        do { return try router.catalog.state.deployment(of: address) } catch { throw AWSError(error, of: address) }
    }

    /// Changes a deployed function, and responds with what `edit` returns.
    func change(
        _ address: FunctionAddress,
        _ respond: @escaping Respond,
        usesReserve: Bool = false,
        edit: @escaping FunctionCatalog.DeploymentChange<JSONObject?>
    ) {
        functions.changeDeployment(of: address, usesReserve: usesReserve, change: edit) {
            respond($0.mapError { AWSError($0, of: address) })
        }
    }
}
