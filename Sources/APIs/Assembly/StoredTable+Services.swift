import Archiving
import Brokers
import Deduplication
import Encryption
import Functions
import HTTPTargets
import Health
import IAM
import KeyManagement
import Letters
import Logs
import Mappings
import Metering
import Partners
import Pipes
import RetainedBuses
import Router
import RuleCatalog
import ServiceKit
import Sessions
import SourcesAPI
import StackRecords
import Subscribers
import WebhookSources

extension StoredTable {
    /// The tables of an ``AssembledNode``. A restore needs them without a node.
    package static let ofServices: [StoredTable] = ofModules.flatMap { $0 }

    private static let ofModules: [[StoredTable]] = [
        ofServiceKit, ofEncryption, ofKeyManagement, ofRuleCatalog, ofDeduplication, ofLetters, ofRouter, ofArchiving,
        ofBrokers,
        ofFunctions, ofHTTPTargets, ofIAM, ofLogs, ofMappings, ofPartners, ofPipes, ofSessions, ofWebhookSources,
        ofMetering, ofRetainedBuses, ofStackRecords, ofSubscribers, ofHealth,
        [StoredTable(TemplateMark.prefix, .goesBack)],
    ]
}
