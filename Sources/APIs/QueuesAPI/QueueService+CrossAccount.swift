import AWSWire
import Authorization
import EventModel
import Queues

extension QueueService {
    package var accessDenied: AWSErrorKind { .queueAccessDenied }

    private static let actionsWithoutURL: Set<QueueAction> = [
        .createQueue, .listQueues, .startMessageMoveTask, .listMessageMoveTasks, .cancelMessageMoveTask,
    ]

    package func foreignAccess(of operation: String, _ call: APICall) -> ForeignAccess? {
        guard let key = key(in: call, of: operation), key.account != call.caller.account,
            let action = QueueAction(
                rawValue: operation.hasSuffix("Batch") ? String(operation.dropLast(5)) : operation
            ),
            !Self.actionsWithoutURL.contains(action)
        else { return nil }
        let wait: Duration = action == .receiveMessage ? .seconds(20) : .zero
        return ForeignAccess(action: action.name, resource: Resolved(key, in: driver).resource, wait: wait)
    }

    private func key(in call: APICall, of operation: String) -> QueueKey? {
        let input = QueueInput(call.input)
        guard operation == "GetQueueUrl" else {
            guard let url = try? input.string("QueueUrl") else { return nil }
            return QueueURL.key(url, region: call.region, caller: call.caller.account)
        }
        guard let name = try? input.string("QueueName"), let text = try? input.string("QueueOwnerAWSAccountId") else {
            return nil
        }
        return AccountID(text).map { QueueKey(region: call.region, account: $0, name: name) }
    }
}
