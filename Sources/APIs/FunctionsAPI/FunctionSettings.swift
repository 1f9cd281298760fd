import AWSWire
import EventModel
import Functions
import SansIO

/// Reads the configuration fields of a request into the form in which they are stored and returned (spec: functions §2).
struct FunctionSettings {
    /// Only the fields that the request has.
    private(set) var fields: JSONObject = JSONObject()

    var deadLetterTarget: String? { fields["DeadLetterConfig"]?.object?["TargetArn"]?.string }

    private static let maximumVariableBytes: Int = 4_096
    private static let reservedVariables: Set<String> = [
        "_HANDLER", "_X_AMZN_TRACE_ID", "AWS_ACCESS_KEY", "AWS_ACCESS_KEY_ID", "AWS_DEFAULT_REGION",
        "AWS_EXECUTION_ENV",
        "AWS_LAMBDA_FUNCTION_MEMORY_SIZE", "AWS_LAMBDA_FUNCTION_NAME", "AWS_LAMBDA_FUNCTION_VERSION",
        "AWS_LAMBDA_INITIALIZATION_TYPE", "AWS_LAMBDA_LOG_GROUP_NAME", "AWS_LAMBDA_LOG_STREAM_NAME",
        "AWS_LAMBDA_RUNTIME_API",
        "AWS_REGION", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "LAMBDA_RUNTIME_DIR", "LAMBDA_TASK_ROOT",
    ]
    /// Without their effect, a function would not work, or would be less safe than its owner believes.
    private static let unsupported: [(fields: [String], advice: String)] = [
        (["S3Bucket", "S3Key", "S3ObjectVersion", "ImageUri", "ImageConfig"], " Upload a zip as ZipFile."),
        (
            ["AcceleratorConfig", "RuntimeConfig"],
            " A function has the hardware and the runtimes of its worker's host."
        ),
        (["Layers"], " Put the files into the zip, or install them on the workers' hosts."),
        (["KMSKeyArn", "SourceKMSKeyArn"], " The store's encryption at rest covers code and variables."),
        (["VpcConfig", "FileSystemConfigs"], " A function has the network and the files of its worker's host."),
        (["CodeSigningConfigArn", "CapacityProviderConfig", "PublishTo", "DurableConfig", "TenancyConfig"], ""),
    ]

    static func defaults(for name: String) -> JSONObject {
        [
            "Description": "", "Timeout": 3, "MemorySize": 128, "Architectures": .array(["x86_64"]),
            "EphemeralStorage": .object(["Size": 512]), "TracingConfig": .object(["Mode": "PassThrough"]),
            "SnapStart": .object(["ApplyOn": "None", "OptimizationStatus": "Off"]),
            "LoggingConfig": .object(["LogFormat": "Text", "LogGroup": .string("/aws/lambda/\(name)")]),
        ]
    }

    /// Reads the fields of UpdateFunctionCode.
    init(code checker: inout ConstraintChecker) {
        fields["Architectures"] = checker.strings("Architectures", length: 1...1).map {
            .array($0.map(JSONValue.string))
        }
    }

    /// Reads the fields of CreateFunction or UpdateFunctionConfiguration.
    init(_ checker: inout ConstraintChecker, isNew: Bool) {
        self.init(code: &checker)
        fields.put("Role", checker.string("Role", required: isNew, length: 1...2_048, pattern: .executionRole))
        fields.put("Runtime", checker.string("Runtime", length: 1...64))
        fields.put("Handler", checker.string("Handler", length: 1...128, pattern: .functionHandler))
        fields.put("Description", checker.string("Description", length: 0...256))
        fields["Timeout"] = checker.integer("Timeout", range: 1...900).map { .integer($0) }
        fields["MemorySize"] = checker.integer("MemorySize", range: 128...32_768).map { .integer($0) }
        read("Environment", &checker) { checker, object in
            var variables: [TextKey: JSONValue] = [:]
            for member in (checker.object("Variables")?.members ?? []).prefix(Self.maximumVariableBytes / 4) {
                if member.value.string == nil { checker.mistyped("Variables", "a map of strings") }
                variables[TextKey(member.key)] = member.value
            }
            let sorted = variables.sorted { $0.key < $1.key }
            object["Variables"] = .object(JSONObject(sorted.map { .init(key: $0.key.text, value: $0.value) }))
        }
        read("EphemeralStorage", &checker) { $1["Size"] = .integer($0.integer("Size", range: 512...10_240) ?? 512) }
        read("DeadLetterConfig", &checker) { checker, object in
            object.put("TargetArn", checker.string("TargetArn", length: 0...2_048).flatMap { $0.isEmpty ? nil : $0 })
        }
        read("TracingConfig", &checker) {
            $1["Mode"] = .string($0.string("Mode", oneOf: ["Active", "PassThrough"]) ?? "PassThrough")
        }
        read("SnapStart", &checker) { checker, object in
            object["ApplyOn"] = .string(checker.string("ApplyOn", oneOf: ["PublishedVersions", "None"]) ?? "None")
            object["OptimizationStatus"] = "Off"
        }
        read("LoggingConfig", &checker) { checker, object in
            object["LogFormat"] = .string(checker.string("LogFormat", oneOf: ["JSON", "Text"]) ?? "Text")
            for name in ["ApplicationLogLevel", "SystemLogLevel", "LogGroup"] {
                object.put(name, checker.string(name, length: 0...512))
            }
        }
    }

    /// Applies the rules that the model does not state.
    func check(_ input: JSONObject) throws(AWSError) {
        try Self.refuseUnsupported(in: input)
        if let code = input["Code"]?.object { try Self.refuseUnsupported(in: code) }
        if let runtime = fields["Runtime"]?.string, FunctionRuntime(runtime) == nil {
            throw .parameter(
                "Busbar does not support the runtime \(runtime). Use python3.N, nodejsN.x or provided.al2023, "
                    + "or give `busbar function run` a command."
            )
        }
        if let name = fields["Architectures"]?.array?.first?.string, name != "x86_64", name != "arm64" {
            throw .parameter("The architecture must be x86_64 or arm64.")
        }
        if let variables = input["Environment"]?.object?["Variables"]?.object { try Self.check(variables) }
    }

    static func refuseUnsupported(in object: JSONObject) throws(AWSError) {
        guard object["S3ObjectStorageMode"]?.string != "REFERENCE" else {
            throw .parameter("Busbar does not support S3ObjectStorageMode REFERENCE. Upload a zip as ZipFile.")
        }
        for (names, advice) in unsupported {
            guard let name = names.first(where: { object[$0].map(isEmpty) == false }) else { continue }
            throw .parameter("Busbar does not support \(name).\(advice)")
        }
    }

    /// Tools send empty values to remove a setting.
    private static func isEmpty(_ value: JSONValue) -> Bool {
        if let object = value.object { return object.members.allSatisfy { isEmpty($0.value) } }
        return value.isNull || value.bool == false || value.string == "" || value.array?.isEmpty == true
    }

    /// No message shows a value.
    private static func check(_ variables: JSONObject) throws(AWSError) {
        let size = JSONValue.object(variables).bytes.count
        guard size <= maximumVariableBytes else {
            throw .parameter(
                "The environment variables have \(size) bytes as JSON. The limit is \(maximumVariableBytes)."
            )
        }
        for member in variables.members {
            let name = member.key
            guard !reservedVariables.contains(name) else {
                throw .parameter("The environment variable \(name) is reserved.")
            }
            guard name.first?.isLetter == true,
                name.utf8.allSatisfy({ TextPattern.isAlphanumeric($0) || $0 == UInt8(ascii: "_") })
            else {
                throw .parameter("The name of an environment variable is a letter followed by letters, digits and _.")
            }
            guard member.value.string?.utf8.contains(0) == false else {
                throw .parameter("The environment variable \(name) contains a null character.")
            }
        }
    }

    private mutating func read(
        _ name: String,
        _ checker: inout ConstraintChecker,
        _ body: (inout ConstraintChecker, inout JSONObject) -> Void
    ) {
        var object = JSONObject()
        if checker.object(name, read: { body(&$0, &object) }) != nil { fields[name] = .object(object) }
    }
}
