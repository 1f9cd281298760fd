import SansIO

/// The record that fits a restore to an earlier time. That takes resources back, but leaves IAM, keys and aliases as they last were.
package enum RestoredRecord: Equatable {
    /// The earlier record fits, or its absence does.
    case unchanged
    case amended(body: String, summary: String)
    /// One of the records cannot be read, the two give one id to different resources, or the result is too large.
    case impossible

    /// Takes the bodies of the two records. `earlier` is nil if the stack was created later.
    package init(earlier: String?, latest: String) {
        do throws(RecordFault) {
            let last: StackRecord = try StackRecord(body: latest)
            var former: StackRecord = StackRecord(token: last.token, parameters: last.parameters, tags: last.tags)
            if let earlier { former = try StackRecord(body: earlier) }
            let record: StackRecord = try former.takingAccess(from: last)
            let body: String = record.body
            let summary: String = record.summary
            if record.entries == former.entries {
                self = .unchanged
            } else if body.utf8.count > StackRecord.maximumBodyBytes
                || summary.utf8.count > StackRecord.maximumSummaryBytes
            {
                self = .impossible
            } else {
                self = .amended(body: body, summary: summary)
            }
        } catch {
            self = .impossible
        }
    }
}

extension StackRecord {
    fileprivate func takingAccess(from latest: StackRecord) throws(RecordFault) -> StackRecord {
        var result: StackRecord = self
        // The restored data may be under a key that the stack has given up since.
        result.entries = entries.filter { (key: TextKey, entry: Entry) -> Bool in
            entry.isKey ? latest.entries[key]?.identity?.reference != entry.identity?.reference : !entry.staysLatest
        }
        let current: Set<TextKey> = Set(
            result.entries.values.filter { $0.role == .current }.map { TextKey($0.logicalID) }
        )
        for var entry in latest.sortedEntries where entry.staysLatest && result.entries[entry.key]?.isKey != true {
            guard result.entries[entry.key] == nil else { throw .corrupt("resources") }
            if current.contains(TextKey(entry.logicalID)) { entry.role = .unused }
            result.entries[entry.key] = entry
        }
        result.generations.merge(latest.generations, uniquingKeysWith: max)
        return result
    }
}

extension Entry {
    fileprivate var isKey: Bool { type == "AWS::KMS::Key" }
    fileprivate var staysLatest: Bool { type.hasBytePrefix("AWS::IAM::") || type.hasBytePrefix("AWS::KMS::") }
}
