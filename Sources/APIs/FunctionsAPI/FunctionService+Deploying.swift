import AWSWire
import Authorization
import EventModel
import Functions
import Router

/// The operations that create a function and change `$LATEST` (spec: functions §1).
extension FunctionService {
    typealias Respond = (APIResult) -> Void

    static let functionPath: String = "/2015-03-31/functions/{FunctionName}"
    static let principal: String = "lambda.amazonaws.com"

    func addDeploymentOperations() {
        addChange("CreateFunction", RESTBinding("POST", "/2015-03-31/functions", status: 201)) {
            [unowned self] call, respond throws(AWSError) in try createFunction(call, respond)
        }
        addChange("UpdateFunctionCode", RESTBinding("PUT", Self.functionPath + "/code")) {
            [unowned self] call, respond throws(AWSError) in try updateCode(call, respond)
        }
        addChange("UpdateFunctionConfiguration", RESTBinding("PUT", Self.functionPath + "/configuration")) {
            [unowned self] call, respond throws(AWSError) in try updateConfiguration(call, respond)
        }
        add(
            "GetFunctionCodeSigningConfig",
            RESTBinding("GET", "/2020-06-30/functions/{FunctionName}/code-signing-config")
        ) {
            [unowned self] call throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            return ["FunctionName": .string(try existingFunction(call, "GetFunctionCodeSigningConfig", &checker).name)]
        }
    }

    private func createFunction(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let settings = FunctionSettings(call.input, &checker, isNew: true)
        let zip = checker.object("Code", required: true)?["ZipFile"]?.string
        let type = checker.string("PackageType", oneOf: ["Zip", "Image"])
        let publishes = checker.bool("Publish") ?? false
        let tags = try Self.tags(checker.object("Tags"))
        let address = try wholeFunction(call, "CreateFunction", &checker, context: tags.requestContext)
        guard address.account == call.caller.account, address.region == call.region else {
            throw .parameter("A function is created in the account and the region of the request.")
        }
        if !tags.isEmpty { _ = try wholeFunction(call, "TagResource", &checker, context: tags.requestContext) }
        if let present = router.function(address), present.deployment == nil {
            // The function has events and policies already, so this is also a change of its code.
            _ = try wholeFunction(call, "UpdateFunctionCode", &checker)
        }
        try checkRole(settings.fields["Role"]?.string, of: address, call)
        try settings.check()
        guard type != "Image", settings.fields["Runtime"] != nil, settings.fields["Handler"] != nil else {
            throw .parameter("A function needs the package type Zip, a Runtime and a Handler.")
        }
        try translate(address) { () throws(DeploymentFault) in try router.catalog.state.requireRoom(toDeploy: address) }
        let defaults = FunctionSettings.defaults(for: address.name)
        try inspect(zip, for: address, respond) { [router] zip, finish in
            router.functionCode.store(
                zip,
                for: address,
                use: { code, done in
                    router.createFunction(
                        address,
                        settings: defaults,
                        code: code,
                        change: { edit throws(DeploymentFault) in
                            edit.update(settings.fields)
                            edit.deployment.tags = tags
                            let name = publishes ? try edit.publish() : FunctionVersion.latest
                            return edit.deployment.latest.configuration(FunctionReference(address), name: name)
                        },
                        completion: done
                    )
                },
                completion: finish
            )
        }
    }

    private func updateCode(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let settings = FunctionSettings(code: call.input, &checker)
        let (publishes, isDryRun) = (checker.bool("Publish") ?? false, checker.bool("DryRun") ?? false)
        let revision = checker.string("RevisionId")
        let address = try wholeFunction(call, "UpdateFunctionCode", &checker)
        try settings.check()
        let latest = try deployment(of: address).latest
        guard revision == nil || revision == latest.revision else { throw AWSError(.otherRevision, of: address) }
        try inspect(call.input["ZipFile"]?.string, for: address, respond) { [router] zip, finish in
            if isDryRun { return finish(.success(latest.configuration(FunctionReference(address)))) }
            router.functionCode.store(
                zip,
                for: address,
                use: { code, done in
                    router.changeDeployment(
                        of: address,
                        change: { edit throws(DeploymentFault) in
                            try edit.require(revision: revision)
                            edit.update(settings.fields, code: code)
                            let name = publishes ? try edit.publish() : nil
                            return edit.deployment.latest.configuration(FunctionReference(address, qualifier: name))
                        },
                        completion: done
                    )
                },
                completion: finish
            )
        }
    }

    private func updateConfiguration(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let settings = FunctionSettings(call.input, &checker, isNew: false)
        let revision = checker.string("RevisionId")
        let address = try wholeFunction(call, "UpdateFunctionConfiguration", &checker)
        try checkRole(settings.fields["Role"]?.string, of: address, call)
        try settings.check()
        change(address, respond) { edit throws(DeploymentFault) in
            try edit.require(revision: revision)
            edit.update(settings.fields)
            return edit.deployment.latest.configuration(FunctionReference(address))
        }
    }

    /// Continues with a valid zip, and responds with the result.
    private func inspect(
        _ text: String?,
        for address: FunctionAddress,
        _ respond: @escaping Respond,
        then: @escaping (CodeInspector.Zip, @escaping (Result<JSONObject, DeploymentFault>) -> Void) -> Void
    ) throws(AWSError) {
        guard let text else { throw .parameter("Please provide a source for function code: a zip in ZipFile.") }
        try inspector.inspect(text, for: address.account.number) { result in
            switch result {
            case .failure(let fault): respond(.failure(AWSError(fault, of: address)))
            case .success(let zip): then(zip) { respond($0.map { $0 }.mapError { AWSError($0, of: address) }) }
            }
        }
    }

    /// Refuses unless the caller may pass the role, and Lambda may assume it for the function.
    func checkRole(_ text: String?, of function: FunctionAddress, _ call: APICall) throws(AWSError) {
        guard let text else { return }
        let refusal = "The role defined for the function cannot be assumed by Lambda."
        guard let role = router.resources.role(text, in: function.region) else { throw .parameter(refusal) }
        let context = [("iam:PassedToService", [Self.principal]), ("iam:AssociatedResourceArn", [function.arn])]
        try ask(call, "iam:PassRole", role.resource, context: context)
        let verdict = router.decider.assume(
            role: role.address.description,
            of: function.account,
            by: Self.principal,
            for: function.arn
        )
        if case .denied(let reason) = verdict { throw .parameter("\(refusal) \(reason)") }
    }
}

/// Steps that all operations on deployed functions share.
extension FunctionService {
    var inspector: CodeInspector {
        get throws(AWSError) {
            guard let inspector = router.functionCode.inspector else { throw .parameter("This node accepts no code.") }
            return inspector
        }
    }

    /// Authorizes an action on a function as a whole.
    func wholeFunction(
        _ call: APICall,
        _ action: String,
        _ checker: inout ConstraintChecker,
        context: ConditionValues = []
    ) throws(AWSError) -> FunctionAddress {
        let named = try reference(call, &checker).address
        guard named.qualifier == nil || named.qualifier == FunctionVersion.latest else {
            throw .parameter("\(action) applies to the function as a whole: name no version or alias.")
        }
        let resolved = router.resources.function(FunctionReference(named.function))
        try ask(call, "lambda:\(action)", resolved.resource, context: context)
        return resolved.address.function
    }

    func existingFunction(_ call: APICall, _ action: String, _ checker: inout ConstraintChecker) throws(AWSError)
        -> FunctionAddress
    {
        let address = try wholeFunction(call, action, &checker)
        guard router.function(address) != nil else { throw .missingFunction(FunctionReference(address)) }
        return address
    }

    func deployment(of address: FunctionAddress) throws(AWSError) -> Deployment {
        try translate(address) { () throws(DeploymentFault) in try router.catalog.state.deployment(of: address) }
    }

    /// Changes a deployed function, and responds with what `edit` returns.
    func change(
        _ address: FunctionAddress,
        _ respond: @escaping Respond,
        edit: @escaping EventRouter.DeploymentChange<JSONObject?>
    ) {
        router.changeDeployment(of: address, change: edit) { respond($0.mapError { AWSError($0, of: address) }) }
    }

    private func translate<Value>(_ address: FunctionAddress, _ body: () throws(DeploymentFault) -> Value)
        throws(AWSError) -> Value
    {
        do { return try body() } catch { throw AWSError(error, of: address) }
    }
}
