import AWSWire
import EventModel
import Functions

/// Reserved concurrency, which limits how many invocations of a function run at a time.
extension FunctionService {
    private static let field: String = "ReservedConcurrentExecutions"

    static func concurrency(_ limit: Int) -> JSONObject { [field: .integer(limit)] }

    func addConcurrencyOperations() {
        let path = "/functions/{FunctionName}/concurrency"
        for (name, method, status) in [
            ("PutFunctionConcurrency", "PUT", 200), ("DeleteFunctionConcurrency", "DELETE", 204),
        ] {
            addChange(name, RESTBinding(method, "/2017-10-31" + path, status: status)) {
                [unowned self] call, respond throws(AWSError) in
                var checker = ConstraintChecker(call.input)
                let limit = method == "PUT" ? checker.integer(Self.field, required: true, range: 0...1_000_000) : nil
                change(try wholeFunction(call, name, &checker), respond) { edit in
                    edit.deployment.concurrency = limit
                    return limit.map(Self.concurrency)
                }
            }
        }
        add("GetFunctionConcurrency", RESTBinding("GET", "/2019-09-30" + path)) {
            [unowned self] call throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let address = try existingFunction(call, "GetFunctionConcurrency", &checker)
            return router.function(address)?.deployment?.concurrency.map(Self.concurrency) ?? JSONObject()
        }
    }
}
