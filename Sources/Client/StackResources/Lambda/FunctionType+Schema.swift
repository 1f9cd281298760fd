import EventModel
import SansIO
import StackTemplates
import TemplateTree

/// What a template may say about a function.
extension FunctionType {
    private static let runtimes: [String] = ["python3.", "nodejs", "provided"]

    /// The properties that UpdateFunctionConfiguration takes.
    static let settings: [PropertyRule] = [
        PropertyRule("Role", isRequired: true), PropertyRule("Runtime", isRequired: true),
        PropertyRule("Handler", isRequired: true), PropertyRule("Description"),
        PropertyRule("Timeout", .integer, default: 3, allowed: .range(1...900)),
        PropertyRule("Environment", .object([PropertyRule("Variables", .map(.text))])),
        PropertyRule("DeadLetterConfig", .object([PropertyRule("TargetArn")])),
        PropertyRule("LoggingConfig", .object(logging)),
        PropertyRule(
            "MemorySize",
            .integer,
            default: 128,
            allowed: .range(128...32_768),
            ignored: "the function uses the memory of its worker"
        ),
        PropertyRule("EphemeralStorage", .object([storage])), PropertyRule("TracingConfig", .object([tracing])),
        PropertyRule("SnapStart", .object([snapStart])),
    ]

    private static let logging: [PropertyRule] = [
        PropertyRule("LogFormat", default: "Text", allowed: .oneOf(["JSON", "Text"])), PropertyRule("LogGroup"),
        PropertyRule("ApplicationLogLevel", allowed: .oneOf(["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"])),
        PropertyRule("SystemLogLevel", allowed: .oneOf(["DEBUG", "INFO", "WARN"])),
    ]
    private static let storage: PropertyRule = PropertyRule(
        "Size",
        .integer,
        default: 512,
        allowed: .range(512...10_240),
        ignored: "the function uses /tmp of its worker"
    )
    private static let tracing: PropertyRule = PropertyRule(
        "Mode",
        default: "PassThrough",
        allowed: .oneOf(["Active", "PassThrough"]),
        ignored: "trace headers are only passed on"
    )
    private static let snapStart: PropertyRule = PropertyRule(
        "ApplyOn",
        default: "None",
        allowed: .oneOf(["PublishedVersions", "None"]),
        ignored: "every start initializes the function"
    )

    private static let others: [PropertyRule] = [
        PropertyRule("FunctionName"), PropertyRule("Code", .any, isRequired: true),
        PropertyRule("Architectures", .list(.text), ignored: "any worker runs the function"),
        PropertyRule("ReservedConcurrentExecutions", .integer, allowed: .range(0...1_000_000)),
        PropertyRule("Tags", .tags),
    ]

    private static let unsupported: [PropertyRule] = [
        PropertyRule("PackageType", .unsupported("a function's code is a zip, and never an image"), default: "Zip"),
        PropertyRule("ImageConfig", .unsupported("a function's code is a zip, and never an image")),
        PropertyRule("Layers", .unsupported("put the files into the code, or install them on the workers' hosts")),
        PropertyRule("KmsKeyArn", .unsupported("the store's encryption at rest covers code and variables")),
        PropertyRule("VpcConfig", .unsupported("a function has the network of its worker's host")),
        PropertyRule("FileSystemConfigs", .unsupported("a function has the files of its worker's host")),
        PropertyRule("CodeSigningConfigArn", .unsupported("Busbar does not check signatures of code")),
        PropertyRule("RuntimeManagementConfig", .unsupported("the worker's host decides which runtime runs")),
        PropertyRule("RecursiveLoop", .unsupported("the detection of loops has no setting"), default: "Terminate"),
        PropertyRule("CapacityProviderConfig", .unsupported("your workers run the function")),
        PropertyRule("FunctionScalingConfig", .unsupported("your workers run the function")),
        PropertyRule("PublishToLatestPublished", .unsupported("use AWS::Lambda::Version"), default: false),
        PropertyRule("DurableConfig", .unsupported("Busbar has no durable executions")),
        PropertyRule("TenancyConfig", .unsupported("every invocation may run on any worker of the function")),
    ]

    static let fullSchema: ResourceSchema = ResourceSchema(
        "AWS::Lambda::Function",
        naming: ResourceSchema.Naming("FunctionName", maximumLength: 64),
        properties: others + settings + unsupported,
        attributes: ["Arn", "SnapStartResponse.ApplyOn", "SnapStartResponse.OptimizationStatus"]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        var errors: [TemplateError] = []
        if let runtime = properties["Runtime"], let name = runtime.text,
            !Self.runtimes.contains(where: name.hasBytePrefix)
        {
            errors.append(runtime.error("Busbar has only the runtimes python3.N, nodejsN.x and provided.al2023"))
        }
        if let logging = properties["LoggingConfig"], logging.isKnown, logging["LogFormat"]?.text != "JSON",
            let level = logging["ApplicationLogLevel"] ?? logging["SystemLogLevel"]
        {
            errors.append(level.error("a log level needs the LogFormat JSON"))
        }
        var prepared: StackValue = properties
        do throws(TemplateError) {
            prepared = try CodeProperty.packing(properties, at: site)
        } catch {
            errors.append(error)
        }
        try TemplateErrors.throwIfAny(errors)
        return prepared
    }
}
