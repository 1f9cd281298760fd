import AWSWire
import EventModel
import Functions
import Router

/// The operations that create and delete a function, and change `$LATEST` (spec: functions §1).
extension FunctionService {
    static let deploymentFields: AuditMembers = """
        FunctionName Role Runtime Handler Description Timeout MemorySize Publish DryRun CodeSha256 \
        DeadLetterConfig RevisionId Tags{} -Environment -Code -ZipFile
        """
    private static let architectures: IgnoredField = IgnoredField("Architectures", "any worker runs the function")
    private static let ignoredSettings: [IgnoredField] = [
        IgnoredField("MemorySize", "workers do not limit memory") { value, _ in value.integer != 128 },
        IgnoredField("EphemeralStorage", "the function uses /tmp of its worker's host") { value, _ in
            value.object?["Size"]?.integer != 512
        },
        IgnoredField("TracingConfig", "trace headers are only passed on") { value, _ in
            value.object?["Mode"]?.string == "Active"
        },
        IgnoredField("SnapStart", "every start initializes the function") { value, _ in
            value.object?["ApplyOn"]?.string == "PublishedVersions"
        },
        ignoredLevel("ApplicationLogLevel", known: ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"]),
        ignoredLevel("SystemLogLevel", known: ["DEBUG", "INFO", "WARN"]),
    ]

    private static func ignoredLevel(_ name: String, known: [String]) -> IgnoredField {
        IgnoredField("LoggingConfig.\(name)", "only a known level of the format JSON selects lines") { value, parent in
            parent["LogFormat"] != "JSON" || !known.contains(value.string ?? "")
        }
    }

    private typealias Creation = (
        settings: FunctionSettings, zip: String?, type: String?, publishes: Bool, tags: TagList
    )
    private typealias Upload = (settings: FunctionSettings, publishes: Bool, isDryRun: Bool, revision: String?)

    var deploymentOperations: [DeclaredOperation] {
        let signing = RESTBinding("GET", "/2020-06-30/functions/{FunctionName}/code-signing-config")
        return [
            createFunction, updateCode, updateConfiguration, deleteFunction,
            onFunction("GetFunctionCodeSigningConfig", audit: .read, rest: signing).returning {
                [self] request throws(AWSError) in
                try existing(request.address)
                return ["FunctionName": .string(request.address.name)]
            },
        ]
    }

    var roleUser: RoleUser<FunctionAddress> {
        RoleUser(FunctionAuthority.principal) { [router] in
            router.resources.role($0, in: $1)
        } names: {
            ($0.arn, $0.arn)
        } refusal: { _, reason in
            .parameter(
                "The role defined for the function cannot be assumed by Lambda." + (reason.map { " \($0)" } ?? "")
            )
        }
    }

    private var createFunction: DeclaredOperation {
        onFunction(
            "CreateFunction",
            audit: .change(Self.deploymentFields, name: "CreateFunction20150331"),
            rest: RESTBinding("POST", "/2015-03-31/functions", status: 201)
        ) { input -> Creation in
            (
                FunctionSettings(&input, isNew: true), input.object("Code", required: true)?["ZipFile"]?.string,
                input.string("PackageType", oneOf: ["Zip", "Image"]), input.bool("Publish") ?? false,
                Self.tags.read(&input)
            )
        }
        .checking { request throws(AWSError) in
            guard request.address.account == request.call.caller.account, request.address.region == request.call.region
            else { throw .parameter("A function is created in the account and the region of the request.") }
        }
        .tagging(as: "lambda:TagResource") { $0.fields.tags }
        .requiring("lambda:UpdateFunctionCode", on: "function") { [functions] request in
            // A function without code has events and policies already, so this is also a change of its code.
            guard let present = functions.function(request.address), present.deployment == nil else { return nil }
            return request.resource
        }
        .passing(roleUser) { [$0.fields.settings.fields["Role"]?.string] }
        .checking(Self.createGroup, Self.createStream, Self.putLines) { [self] request throws(AWSError) in
            try checkLogging(request.fields.settings, request)
            let added: [String] = request.fields.settings.addedDestinations
            try authority.checkDecrypting(for: added, of: request.address, request.access)
        }
        .ignoring(Self.ignoredSettings + [Self.architectures])
        .run { [self] request, respond throws(AWSError) in
            let added: [String] = request.fields.settings.addedDestinations
            try authority.afterCheckingSchedules(for: added, of: request.address, request.access, respond) {
                [self] () throws(AWSError) in try create(request, respond)
            }
        }
    }

    private func create(_ request: Request<FunctionAddress, Creation>, _ respond: @escaping Respond) throws(AWSError) {
        let (address, (settings, zip, type, publishes, tags)) = (request.address, request.fields)
        try settings.check(request.call.input)
        try checkDeadLetterTarget(in: settings, of: address)
        guard type != "Image", settings.fields["Runtime"] != nil, settings.fields["Handler"] != nil else {
            throw .parameter("A function needs the package type Zip, a Runtime and a Handler.")
        }
        do { try router.catalog.state.requireRoom(toDeploy: address) } catch { throw AWSError(error, of: address) }
        let defaults = FunctionSettings.defaults(for: address.name)
        try inspect(zip, for: address, respond) { [functions] zip, finish in
            functions.code.store(
                zip,
                for: address,
                use: { code, done in
                    functions.createFunction(
                        address,
                        settings: defaults,
                        code: code,
                        change: { edit throws(DeploymentFault) in
                            edit.update(settings.fields)
                            edit.deployment.tags = tags.tags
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

    private var updateCode: DeclaredOperation {
        onFunction(
            "UpdateFunctionCode",
            audit: .change(Self.deploymentFields, name: "UpdateFunctionCode20150331v2"),
            rest: RESTBinding("PUT", Self.functionPath + "/code")
        ) { input -> Upload in
            (
                FunctionSettings(code: &input), input.bool("Publish") ?? false, input.bool("DryRun") ?? false,
                input.string("RevisionId")
            )
        }
        .checkingDestinations()
        .checking(.passRole, FunctionAuthority.receive) { [authority] request throws(AWSError) in
            try authority.checkChange(of: FunctionReference(request.address), request.access)
        }
        .ignoring([Self.architectures])
        .run(upload)
    }

    private func upload(_ request: Request<FunctionAddress, Upload>, _ respond: @escaping Respond) throws(AWSError) {
        let (call, address, (settings, publishes, isDryRun, revision)) = (request.call, request.address, request.fields)
        try settings.check(call.input)
        let latest = try deployment(of: address).latest
        guard revision == nil || revision == latest.revision else { throw AWSError(.otherRevision, of: address) }
        try inspect(call.input["ZipFile"]?.string, for: address, respond) { [functions] zip, finish in
            if isDryRun { return finish(.success(latest.configuration(FunctionReference(address)))) }
            functions.code.store(
                zip,
                for: address,
                use: { code, done in
                    functions.changeDeployment(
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

    private var updateConfiguration: DeclaredOperation {
        onFunction(
            "UpdateFunctionConfiguration",
            audit: .change(Self.deploymentFields, name: "UpdateFunctionConfiguration20150331v2"),
            rest: RESTBinding("PUT", Self.functionPath + "/configuration")
        ) { (settings: FunctionSettings(&$0, isNew: false), revision: $0.string("RevisionId")) }
        .passing(roleUser) { [authority] in
            [authority.passedRole($0.fields.settings.fields["Role"]?.string, to: $0.address)]
        }
        .checking(FunctionAuthority.receive)
        .checkingDestinations { [authority] request throws(AWSError) in
            let added: [String] = request.fields.settings.addedDestinations
            try authority.checkDecrypting(for: added, of: request.address, request.access)
            let role: String? = request.fields.settings.fields["Role"]?.string
            guard authority.passedRole(role, to: request.address) == nil else { return }
            let latest: FunctionReference = FunctionReference(request.address)
            try authority.checkChange(of: latest, request.access)
            try authority.checkSending(to: added, by: latest, request.access)
        }
        .checking(Self.createGroup, Self.createStream, Self.putLines) { [self] request throws(AWSError) in
            try checkLogging(request.fields.settings, request)
        }
        .ignoring(Self.ignoredSettings)
        .run { [self] request, respond throws(AWSError) in
            let (address, (settings, revision)) = (request.address, request.fields)
            try settings.check(request.call.input)
            try checkDeadLetterTarget(in: settings, of: address)
            let added: [String] = settings.addedDestinations
            try authority.afterCheckingSchedules(for: added, of: address, request.access, respond) { [self] in
                change(address, respond) { edit throws(DeploymentFault) in
                    try edit.require(revision: revision)
                    edit.update(settings.fields)
                    return edit.deployment.latest.configuration(FunctionReference(address))
                }
            }
        }
    }

    private var deleteFunction: DeclaredOperation {
        AWSOperation(
            "DeleteFunction",
            on: anyFunction,
            audit: .change("FunctionName Qualifier", name: "DeleteFunction20150331"),
            rest: RESTBinding("DELETE", Self.functionPath, query: Self.qualifier, status: 204)
        )
        .run { [self] request, respond in
            let reference = request.address
            guard let version = reference.qualifier else {
                return functions.deleteFunction(reference.function) { result in
                    respond(result.map { nil }.mapError { AWSError($0, reference) })
                }
            }
            change(reference.function, respond, usesReserve: true) { edit throws(DeploymentFault) in
                try edit.deleteVersion(version)
                return nil
            }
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
        inspector.inspect(text, for: address.account.number) { result in
            switch result {
            case .failure(let fault): respond(.failure(AWSError(fault, of: address)))
            case .success(let zip): then(zip) { respond($0.map { $0 }.mapError { AWSError($0, of: address) }) }
            }
        }
    }
}

extension FunctionSettings {
    /// The dead-letter queue that the request sets. An empty text removes it.
    fileprivate var addedDestinations: [String] { [deadLetterTarget ?? ""].filter { !$0.isEmpty } }
}
