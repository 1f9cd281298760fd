import AWSWire
import EventModel
import Functions
import Router
import SansIO

/// The settings for asynchronous invocations of a function, a version or an alias (spec: functions §4).
extension FunctionService {
    private static let configPath: String = "/2019-09-25/functions/{FunctionName}/event-invoke-config"
    private static let configPages: PageDialect = PageDialect {
        $0.limitField = "MaxItems"
        $0.limits = 1...50
        $0.defaultLimit = 50
        $0.maximumItems = 50
        $0.tokenField = "Marker"
        $0.tokenLength = nil
        $0.nextField = "NextMarker"
        $0.coding = .plain
    }

    /// The fields that a request has. An empty destination removes it.
    private struct ConfigChange {
        let retries: Int?
        let maximumAge: Int?
        let onSuccess: String?
        let onFailure: String?

        init(_ input: inout ConstraintChecker) {
            retries = input.integer("MaximumRetryAttempts", range: InvokeConfig.retryRange)
            maximumAge = input.integer("MaximumEventAgeInSeconds", range: InvokeConfig.ageRange)
            var success: String?
            var failure: String?
            input.object("DestinationConfig") { config in
                config.object("OnSuccess") { success = $0.string("Destination", length: 0...350) ?? "" }
                config.object("OnFailure") { failure = $0.string("Destination", length: 0...350) ?? "" }
            }
            onSuccess = success
            onFailure = failure
        }

        var destinations: [String] { [onSuccess, onFailure].compactMap(\.self).filter { !$0.isEmpty } }

        func apply(to config: inout InvokeConfig) {
            config.retries = retries ?? config.retries
            config.maximumAge = maximumAge ?? config.maximumAge
            if let onSuccess { config.onSuccess = onSuccess.isEmpty ? nil : onSuccess }
            if let onFailure { config.onFailure = onFailure.isEmpty ? nil : onFailure }
        }
    }

    var invokeConfigOperations: [DeclaredOperation] {
        let reading: RESTBinding = RESTBinding("GET", Self.configPath, query: Self.qualifier)
        return [
            changeConfig("PutFunctionEventInvokeConfig", method: "PUT", replaces: true),
            changeConfig("UpdateFunctionEventInvokeConfig", method: "POST", replaces: false),
            AWSOperation("GetFunctionEventInvokeConfig", on: anyFunction, audit: .read, rest: reading)
                .returning { [self] request throws(AWSError) in
                    let reference: FunctionReference = request.address
                    guard let config = try existing(reference.function).deployment?.invokeConfigs[reference.configName]
                    else { throw AWSError(reference.missingConfig, of: reference.function) }
                    return config.fields(reference.configName, of: reference.function)
                },
            deleteConfig, listConfigs,
        ]
    }

    private func changeConfig(_ operation: String, method: String, replaces: Bool) -> DeclaredOperation {
        AWSOperation(
            operation,
            on: anyFunction,
            audit: .change("FunctionName Qualifier MaximumRetryAttempts MaximumEventAgeInSeconds DestinationConfig"),
            rest: RESTBinding(method, Self.configPath, query: Self.qualifier)
        ) { ConfigChange(&$0) }
        .checking(.passRole)
        .checkingDestinations { [authority] request throws(AWSError) in
            let destinations: [String] = request.fields.destinations
            try authority.checkDecrypting(for: destinations, of: request.address.function, request.access)
            try authority.checkSending(to: destinations, by: request.address, request.access)
        }
        .run { [self] request, respond throws(AWSError) in
            let reference: FunctionReference = request.address
            let fields: ConfigChange = request.fields
            let now: Timestamp = request.call.now
            let role: String = try stored(reference.configName, of: reference.function).1.role
            for text in fields.destinations { try check(destination: text, of: reference, role: role) }
            let function: FunctionAddress = reference.function
            try authority.afterCheckingSchedules(for: fields.destinations, of: function, request.access, respond) {
                [self] in
                change(function, respond) { edit throws(DeploymentFault) in
                    let present: InvokeConfig? = edit.deployment.invokeConfigs[reference.configName]
                    guard replaces || present != nil else { throw reference.missingConfig }
                    var config: InvokeConfig = (replaces ? nil : present) ?? InvokeConfig(modified: now)
                    config.modified = now
                    fields.apply(to: &config)
                    try edit.put(config, for: reference.configName)
                    return config.fields(reference.configName, of: function)
                }
            }
        }
    }

    private var deleteConfig: DeclaredOperation {
        AWSOperation(
            "DeleteFunctionEventInvokeConfig",
            on: anyFunction,
            audit: .change("FunctionName Qualifier"),
            rest: RESTBinding("DELETE", Self.configPath, query: Self.qualifier, status: 204)
        )
        .run { [self] request, respond in
            let reference: FunctionReference = request.address
            change(reference.function, respond, usesReserve: true) { edit throws(DeploymentFault) in
                guard edit.deployment.invokeConfigs.removeValue(forKey: reference.configName) != nil else {
                    throw reference.missingConfig
                }
                return nil
            }
        }
    }

    private var listConfigs: DeclaredOperation {
        let rest: RESTBinding = RESTBinding("GET", Self.configPath + "/list", query: Self.pageFields)
        return onFunction("ListFunctionEventInvokeConfigs", audit: .read, rest: rest) { input throws(AWSError) in
            try Page(&input, Self.configPages)
        }
        .returning { [self] request throws(AWSError) in
            let function: FunctionAddress = request.address
            return request.fields.output(
                "FunctionEventInvokeConfigs",
                Array(try existing(function).deployment?.invokeConfigs ?? [:]),
                by: { $0.key },
                show: { .object($0.value.fields($0.key, of: function)) }
            )
        }
    }
}

extension FunctionReference {
    /// The unqualified function shares its settings with `$LATEST`.
    var configName: String { qualifier ?? FunctionVersion.latest }

    fileprivate var missingConfig: DeploymentFault {
        .notFound("The function \(function.arn):\(configName) doesn't have an EventInvokeConfig")
    }
}

extension InvokeConfig {
    fileprivate func fields(_ qualifier: String, of function: FunctionAddress) -> JSONObject {
        let destination: (String?) -> JSONValue = { arn in .object(arn.map { ["Destination": .string($0)] } ?? [:]) }
        var fields: JSONObject = [
            "LastModified": .integer(modified.seconds), "FunctionArn": .string("\(function.arn):\(qualifier)"),
            "DestinationConfig": .object(["OnSuccess": destination(onSuccess), "OnFailure": destination(onFailure)]),
        ]
        fields["MaximumRetryAttempts"] = retries.map { .integer($0) }
        fields["MaximumEventAgeInSeconds"] = maximumAge.map { .integer($0) }
        return fields
    }
}
