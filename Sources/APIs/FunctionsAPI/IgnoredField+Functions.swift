import AWSWire
import EventModel

extension IgnoredField {
    static var functions: [IgnoredField] {
        [
            IgnoredField("LogType", of: ["Invoke"], "the response has no LogResult") { value, _ in
                value.string != "None"
            },
            IgnoredField("DurableExecutionName", of: ["Invoke"], "every call runs the function"),
            IgnoredField("TenantId", of: ["Invoke"], "all invocations share the function's workers"),
            IgnoredField("FunctionVersion", of: ["ListFunctions"], "functions have no version but $LATEST"),
            IgnoredField("MasterRegion", of: ["ListFunctions"], "all functions of the request's region are listed"),
        ]
    }
}
