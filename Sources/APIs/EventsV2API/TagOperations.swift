import AWSWire
import Authorization
import EventModel
import RetainedBuses
import Router
import ServiceKit
import Subscribers

/// The tags of buses and subscribers.
struct TagOperations {
    private enum Tagged {
        case bus(RetainedBusARN)
        case subscriber(SubscriberARN)
    }

    let scope: RetainedScope

    var all: [DeclaredOperation] {
        let types: [String] = [RetainedScope.busType, RetainedScope.subscriberType]
        let tagged: Resolver<Tagged> = Resolver(types, field: "ResourceArn", length: RetainedScope.arnLength) {
            text,
            call throws(AWSError) in
            guard SubscriberARN(text) == nil else {
                let subscriber: SubscriberARN = try RetainedScope.parseOwn(text, call)
                return scope.subscribers.resolve(subscriber).addressed(by: .subscriber(subscriber))
            }
            let bus: RetainedBusARN = try RetainedScope.parseOwn(text, call)
            return scope.buses.resolve(bus).addressed(by: .bus(bus))
        }
        let dialect: TagDialect = RetainedScope.tags
        return [
            AWSOperation("ListTagsForResource", on: tagged, audit: .read).returning { request throws(AWSError) in
                switch request.address {
                case .bus(let bus): ["Tags": dialect.json(try scope.existing(bus).tags)]
                case .subscriber(let subscriber): ["Tags": dialect.json(try scope.existing(subscriber).tags)]
                }
            },
            AWSOperation("TagResource", on: tagged, audit: .change("ResourceArn Tags{}"), decode: dialect.additions)
                .addingTags().run(edit),
            AWSOperation("UntagResource", on: tagged, audit: .change("ResourceArn TagKeys"), decode: dialect.removals)
                .removingTags().run(edit),
        ]
    }

    private func edit(_ request: Request<Tagged, TagEdit>, _ respond: @escaping Respond) {
        let edit: TagEdit = request.fields
        switch request.address {
        case .bus(let bus):
            scope.buses.table.put(ResourceKey(bus)) { current throws(RetainedBusFault) in
                guard var record = current, record.arn == bus else { throw .noBus(bus) }
                record.tags = edit.apply(to: record.tags)
                return record
            } completion: {
                respond($0.map { _ in [:] }.mapError(AWSError.init(fault:)))
            }
        case .subscriber(let subscriber):
            scope.subscribers.table.put(ResourceKey(subscriber)) { current throws(SubscriberError) in
                guard var record = current, record.arn == subscriber else { throw .notFound }
                guard !scope.isRevoked(record) else { throw .revoked }
                record.tags = edit.apply(to: record.tags)
                return record
            } completion: {
                respond($0.map { _ in [:] }.mapError { AWSError($0, of: subscriber.name) })
            }
        }
    }
}
