import Accounting
import EventModel
import Router
import SansIO
import Scheduler
import Transport

/// Reads the section `limits`.
enum LimitsReader {
    /// The limits that a cell shares get their defaults if they are missing.
    static func read(_ reader: ConfigurationReader?, into configuration: inout NodeConfiguration) {
        let defaults = NodeConfiguration()
        configuration.quotas = defaults.quotas
        configuration.schedules = defaults.schedules
        configuration.catalogMegabytes = defaults.catalogMegabytes
        guard let reader else { return }
        func set(_ key: String, _ range: ClosedRange<Int>, _ place: WritableKeyPath<NodeConfiguration, Int>) {
            if let value = reader.integer(key, in: range) { configuration[keyPath: place] = value }
        }
        set("eventBusesPerAccount", 1...100_000, \.quotas.eventBusesPerAccount)
        set("rulesPerBus", 1...1_000_000, \.quotas.rulesPerBus)
        set("targetsPerRule", 1...100, \.quotas.targetsPerRule)
        set("entriesPerPutEvents", 1...1_000, \.quotas.entriesPerPutEvents)
        set("putEventsBytes", 1_024...(16 << 20), \.quotas.putEventsBytes)
        set("eventPatternCharacters", 256...65_536, \.quotas.eventPatternCharacters)
        set("busPolicyCharacters", 1_024...131_072, \.quotas.busPolicyCharacters)
        set("queuesPerAccount", 1...1_000_000, \.quotas.queuesPerAccount)
        configuration.catalogMegabytes = reader.integer("catalogMegabytes", in: 1...1_000_000)
        set("queueMessageBytes", 1_024...1_048_576, \.quotas.queueMessageBytes)
        set("schedulesPerAccount", 1...100_000_000, \.schedules.schedulesPerAccount)
        set("scheduleGroupsPerAccount", 1...100_000, \.schedules.groupsPerAccount)
        set("maximumConnections", 1...1_000_000, \.http.maximumConnections)
        set("maximumBodyBytes", 1_024...(64 << 20), \.http.maximumBodyBytes)
        set("maximumUploadBytes", 0...Upload.maximumBytes, \.http.maximumUploadBytes)
        set("maximumHeaderBytes", 1_024...(1 << 20), \.http.maximumHeaderBytes)
        set("maximumClientBufferedBytes", 1_024...(1 << 40), \.http.maximumClientBufferedBytes)
        set("maximumLoopBufferedBytes", 1_024...(1 << 40), \.http.maximumLoopBufferedBytes)
        if let http = reader.nested("http") { HTTPLimitsReader.read(http, into: &configuration.http) }
        reader.finish()
    }
}
