extension Metric {
    var pollers: Declared? {
        switch self {
        case .mappingPolled: (.init("PolledEventCount", .counter, "Messages that the mapping received."), [.mapping])
        case .mappingFiltered:
            (.init("FilteredOutEventCount", .counter, "Messages that matched no filter."), [.mapping])
        case .mappingInvoked: (.init("InvokedEventCount", .counter, "Messages sent to the function."), [.mapping])
        case .mappingFailed:
            (.init("FailedInvokeEventCount", .counter, "Messages whose processing failed."), [.mapping])
        case .mappingDeleted: (.init("DeletedEventCount", .counter, "Messages that the mapping deleted."), [.mapping])
        case .pipeEvents: (.init("EventCount", .counter, "Messages that the pipe received."), [.pipe])
        case .pipeFiltered: (.init("FilteredEventCount", .counter, "Messages that matched no filter."), [.pipe])
        case .pipeFailed: (.init("ExecutionFailed", .counter, "Batches in which all messages failed."), [.pipe])
        case .pipePartiallyFailed:
            (.init("ExecutionPartiallyFailed", .counter, "Batches in which some messages failed."), [.pipe])
        case .pipeDuration:
            (.init("Duration", .distribution, unit: .milliseconds, "Processing time per batch."), [.pipe])
        default: nil
        }
    }
}
