import AWSWire
import EventModel
import Functions

/// Reserved concurrency, which limits how many invocations of a function run at a time.
extension FunctionService {
    private static let field: String = "ReservedConcurrentExecutions"

    static func concurrency(_ limit: Int) -> JSONObject { [field: .integer(limit)] }

    var concurrencyOperations: [DeclaredOperation] {
        let path = "/functions/{FunctionName}/concurrency"
        return [
            onFunction(
                "PutFunctionConcurrency",
                audit: .change("FunctionName ReservedConcurrentExecutions", name: "PutFunctionConcurrency20171031"),
                rest: RESTBinding("PUT", "/2017-10-31" + path)
            ) { $0.integer(Self.field, required: true, range: 0...1_000_000) }
            .run { [self] in reserve($0.fields, for: $0.address, $1) },
            onFunction(
                "DeleteFunctionConcurrency",
                audit: .change("FunctionName", name: "DeleteFunctionConcurrency20171031"),
                rest: RESTBinding("DELETE", "/2017-10-31" + path, status: 204)
            ).run { [self] in reserve(nil, for: $0.address, $1) },
            onFunction("GetFunctionConcurrency", audit: .read, rest: RESTBinding("GET", "/2019-09-30" + path))
                .returning { [self] request throws(AWSError) in
                    try existing(request.address).deployment?.concurrency.map(Self.concurrency) ?? JSONObject()
                },
        ]
    }

    private func reserve(_ limit: Int?, for address: FunctionAddress, _ respond: @escaping Respond) {
        change(address, respond, usesReserve: limit == nil) { edit in
            edit.deployment.concurrency = limit
            return limit.map(Self.concurrency)
        }
    }
}
