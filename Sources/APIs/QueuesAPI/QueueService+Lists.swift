import AWSWire
import Authorization
import EventModel
import Queues

/// Lists of queues (spec: control §13.2).
extension QueueService {
    private static let pages: PageDialect = PageDialect { ($0.defaultLimit, $0.coding) = (1_000, .base64) }

    var listOperations: [DeclaredOperation] {
        // Policies see every queue of the caller's account and region.
        let all = Resolver<QueueKey>([]) { [driver] call in
            Resolved(QueueKey(region: call.region, account: call.caller.account, name: "*"), in: driver)
        }
        let list = AWSOperation(
            "ListQueues",
            on: all,
            audit: .read,
            input: [.maximumResults],
            output: [.urls("QueueUrls")]
        ) {
            input throws(AWSError) in
            (try QueueInput(input).string("QueueNamePrefix") ?? "", try Self.page(QueueInput(input)))
        }
        let sources = AWSOperation(
            "ListDeadLetterSourceQueues",
            on: byURL,
            audit: .read,
            input: [.maximumResults],
            output: [.urls("queueUrls")]
        )
        return [list.returning(listQueues), sources.existing().returning(listDeadLetterSourceQueues)]
    }

    private func listQueues(_ request: Request<QueueKey, (String, Page)>) -> JSONObject {
        let (all, (prefix, page)) = (request.address, request.fields)
        let keys = driver.list(
            region: all.region,
            account: all.account,
            prefix: prefix,
            after: page.after,
            limit: page.limit + 1
        )
        return keys.isEmpty ? [:] : Self.output("QueueUrls", keys, page, request.call)
    }

    private func listDeadLetterSourceQueues(_ request: QueueRequest<Void>) throws(AWSError) -> JSONObject {
        let page = try Self.page(QueueInput(request.call.input))
        return Self.output("queueUrls", driver.sources(ofDeadLetterQueue: try request.queue.key), page, request.call)
    }

    private static func page(_ input: QueueInput) throws(AWSError) -> Page {
        let limit = try input.integer("MaxResults", 1...1000, "Must be between 1 and 1000, if provided.")
        let token = try input.string("NextToken")
        if let token, limit == nil { throw QueueInput.invalid(token, "NextToken", "NextToken needs MaxResults.") }
        guard let page = try? Page(limit: limit, token: token, pages), page.after != "" else {
            throw QueueInput.invalid(token ?? "", "NextToken", "The token is not one of this service.")
        }
        return page
    }

    private static func output(_ field: String, _ keys: [QueueKey], _ page: Page, _ call: APICall) -> JSONObject {
        var output = page.output(field, keys, by: \.name) { .string(QueueURL.text($0, endpoint: call.endpoint)) }
        // Only a request with MaxResults gets a token.
        if call.input["MaxResults"]?.integer == nil { output["NextToken"] = nil }
        return output
    }
}
