import EventModel
import RetainedModel
import Router
import RuleCatalog
import SansIO

/// A ``FeedRequest`` on its way to another cell, in the name of the subscriber's account.
struct RequestCall: Equatable {
    /// The requests of both are the same. Responses have no room for further fields, so each form has its own name.
    enum Method: String, CaseIterable {
        case withRetention = "feed.request2"
        /// The only one that cells of 0.6.0 know.
        case plain = "feed.request"
    }

    let link: FeedLink
    /// The author of an attachment has no organization here. It counts only as the calling cell's certificate proves it.
    var request: FeedRequest

    var encoded: [UInt8] {
        FeedEncoder.encode { output in
            output.write(link: link)
            switch request {
            case .attach(let attachment, let start):
                output.write(byte: 0)
                output.write(attachment: attachment)
                output.write(start: start)
            case .seek(let point):
                output.write(byte: 1)
                output.write(start: .point(point))
            case .report(let position):
                output.write(byte: 2)
                output.write(position: position)
            case .detach: output.write(byte: 3)
            case .explain(let event):
                output.write(byte: 4)
                output.write(optional: event) { $0.write(text: $1) }
            }
        }
    }

    static func decode(_ bytes: [UInt8]) -> RequestCall? {
        FeedDecoder.decode(bytes) { input in
            let link: FeedLink = try input.link()
            switch try input.byte() {
            case 0:
                let attachment: FeedAttachment = try input.attachment(of: link.subscriber.account)
                return RequestCall(link: link, request: .attach(attachment, try input.start()))
            case 1:
                guard case .point(let point) = try input.start() else { throw MalformedFeed() }
                return RequestCall(link: link, request: .seek(point))
            case 2: return RequestCall(link: link, request: .report(try input.position()))
            case 3: return RequestCall(link: link, request: .detach)
            case 4: return RequestCall(link: link, request: .explain(try input.optional { try $0.text() }))
            default: throw MalformedFeed()
            }
        }
    }

    static func encode(response: Result<FeedStatus, FeedRefusal>, to method: Method) -> [UInt8] {
        FeedEncoder.encode { output in
            output.write(result: response) { output, status in
                output.write(position: status.position)
                output.write(position: status.head)
                output.write(optional: status.oldestTime) { $0.write(time: $1) }
                output.write(optional: status.expiry) { $0.write(time: $1) }
                output.write(optional: status.key) { output, key in
                    output.write(text: key.arn)
                    output.write(list: key.aliases) { $0.write(text: $1) }
                }
                output.write(optional: status.lastMatch) { $0.write(time: $1) }
                output.write(optional: status.brokenFields.stored) { $0.write(bytes: $1.bytes) }
                output.write(list: status.verdicts) { $0.write(verdict: $1) }
                if method == .withRetention { output.write(optional: status.retentionDays) { $0.write(number: $1) } }
            }
        }
    }

    static func decode(response: [UInt8], to method: Method) -> Result<FeedStatus, FeedRefusal>? {
        FeedDecoder.decode(response) { input in
            try input.result { input in
                var status: FeedStatus = FeedStatus(
                    position: try input.position(),
                    head: try input.position(),
                    oldestTime: try input.optional { try $0.time() },
                    expiry: try input.optional { try $0.time() }
                )
                status.key = try input.optional { FeedKey(arn: try $0.text(), aliases: try $0.list { try $0.text() }) }
                status.lastMatch = try input.optional { try $0.time() }
                status.brokenFields = [BrokenField](
                    stored: try input.optional { try JSONValue(parsing: try $0.bytes()) }
                )
                status.verdicts = Array(try input.list { try $0.verdict() }.prefix(FeedVerdict.maximumCount))
                if method == .withRetention { status.retentionDays = try input.optional { try $0.count() } }
                return status
            }
        }
    }
}

extension FeedEncoder {
    mutating func write(link: FeedLink) {
        write(text: link.bus)
        write(text: link.subscriber)
    }

    mutating func write<Value>(result: Result<Value, FeedRefusal>, _ write: (inout FeedEncoder, Value) -> Void) {
        switch result {
        case .success(let value):
            self.write(byte: 0)
            write(&self, value)
        case .failure(let refusal):
            self.write(byte: refusal.code.rawValue)
            self.write(text: CombiningMarks.limited(String(refusal.message.unicodeScalars.prefix(2_048))))
        }
    }

    fileprivate mutating func write(attachment: FeedAttachment) {
        for text in [attachment.author.principal, attachment.author.session, attachment.targetARN] { write(text: text) }
        let filter: FeedFilter = attachment.filter
        for pattern in [filter.data, filter.metadata, filter.systemMetadata] {
            write(optional: pattern) { $0.write(text: $1) }
        }
        write(flag: attachment.isOrdered)
        write(flag: attachment.isRunning)
        write(list: attachment.readFields) { output, names in
            output.write(list: names) { $0.write(bytes: $1.text.utf8) }
        }
        write(number: attachment.expressionMark)
    }

    fileprivate mutating func write(verdict: FeedVerdict) {
        write(text: verdict.id)
        write(number: verdict.sequence)
        write(time: verdict.time)
        for text in [verdict.source, verdict.detailType] { write(optional: text) { $0.write(bytes: $1.utf8) } }
        write(list: verdict.reasons) { $0.write(text: $1) }
        write(flag: verdict.lacksMetadata)
    }

    fileprivate mutating func write(start: FeedStart) {
        switch start {
        case .point(.latest): write(byte: 0)
        case .point(.horizon): write(byte: 1)
        case .point(.time(let time)):
            write(byte: 2)
            write(time: time)
        case .position(let position):
            write(byte: 3)
            write(position: position)
        }
    }
}

extension FeedDecoder {
    mutating func link() throws -> FeedLink { FeedLink(bus: try address(), subscriber: try address()) }

    mutating func result<Value>(_ read: (inout FeedDecoder) throws -> Value) throws -> Result<Value, FeedRefusal> {
        let code: UInt8 = try byte()
        guard code != 0 else { return .success(try read(&self)) }
        return .failure(FeedRefusal(FeedRefusal.Code(rawValue: code) ?? .unavailable, try text()))
    }

    fileprivate mutating func attachment(of account: AccountID) throws -> FeedAttachment {
        let author: Subscription = Subscription(
            account: account,
            principal: try text(),
            session: try text(),
            organization: nil
        )
        let target: String = try text()
        let filter: FeedFilter = FeedFilter(
            data: try optional { try $0.text() },
            metadata: try optional { try $0.text() },
            systemMetadata: try optional { try $0.text() }
        )
        var attachment: FeedAttachment = FeedAttachment(
            author: author,
            filter: filter,
            targetARN: target,
            isOrdered: try flag(),
            isRunning: try flag()
        )
        attachment.readFields = try list { input in try input.list { TextKey(try $0.name()) } }
        attachment.expressionMark = UInt32(truncatingIfNeeded: try number())
        return attachment
    }

    /// A text from an event or an expression, which can have any characters.
    private mutating func name() throws -> String { String(decoding: try bytes().prefix(2_048), as: UTF8.self) }

    fileprivate mutating func verdict() throws -> FeedVerdict {
        FeedVerdict(
            id: try text(),
            sequence: try number(),
            time: try time(),
            source: try optional { try $0.name() },
            detailType: try optional { try $0.name() },
            reasons: Array(try list { try $0.text() }.prefix(FeedVerdict.maximumCount)),
            lacksMetadata: try flag()
        )
    }

    fileprivate mutating func start() throws -> FeedStart {
        switch try byte() {
        case 0: .point(.latest)
        case 1: .point(.horizon)
        case 2: .point(.time(try time()))
        case 3: .position(try position())
        default: throw MalformedFeed()
        }
    }
}
