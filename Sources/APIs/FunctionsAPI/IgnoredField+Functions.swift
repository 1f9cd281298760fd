import AWSWire
import EventModel

extension IgnoredField {
    static var functions: [IgnoredField] {
        let configuring = ["CreateFunction", "UpdateFunctionConfiguration"]
        return [
            IgnoredField("MemorySize", of: configuring, "workers do not limit memory") { value, _ in
                value.integer != 128
            },
            IgnoredField("EphemeralStorage", of: configuring, "the function uses /tmp of its worker's host") {
                value,
                _ in
                value.object?["Size"]?.integer != 512
            },
            IgnoredField("TracingConfig", of: configuring, "trace headers are only passed on") { value, _ in
                value.object?["Mode"]?.string == "Active"
            },
            IgnoredField("SnapStart", of: configuring, "every start initializes the function") { value, _ in
                value.object?["ApplyOn"]?.string == "PublishedVersions"
            },
            IgnoredField("LoggingConfig", of: configuring, "the function writes to its worker's output"),
            IgnoredField(
                "Architectures",
                of: ["CreateFunction", "UpdateFunctionCode"],
                "any worker runs the function"
            ),
            IgnoredField("LogType", of: ["Invoke"], "the response has no LogResult") { value, _ in
                value.string != "None"
            },
            IgnoredField("DurableExecutionName", of: ["Invoke"], "every call runs the function"),
            IgnoredField("TenantId", of: ["Invoke"], "all invocations share the function's workers"),
            IgnoredField("MasterRegion", of: ["ListFunctions"], "all functions of the request's region are listed"),
        ]
    }
}
