import Testing

@testable import EmbeddedStore

/// Which parts of RocksDB's files are worth the work, without files.
@Suite("SpacePlanTests")
struct SpacePlanTests {
    private static let limits = SpacePlan.Limits(share: 4, minimumBytes: 1000, fileBytes: 1000)

    /// A file of 1000 bytes with 100 rows of an owner.
    private static func file(
        _ owner: UInt64,
        _ rows: ClosedRange<UInt64>,
        level: Int = 6,
        marks: UInt64 = 0
    ) -> RowFile {
        RowFile(
            family: .line,
            level: level,
            first: RowKey(owner, rows.lowerBound),
            last: RowKey(owner, rows.upperBound),
            byteCount: 1000,
            rows: 100,
            marks: marks
        )
    }

    private static func removed(_ spans: (owner: UInt64, rows: ClosedRange<UInt64>)...) -> RemovedRows {
        var removed = RemovedRows()
        for span in spans {
            for row in span.rows { removed.add(.line, RowKey(span.owner, row)) }
        }
        return removed
    }

    private static func part(_ first: RowKey, _ last: RowKey, _ byteCount: UInt64, dead: UInt64) -> SpacePlan.Part {
        SpacePlan.Part(family: .line, first: first, last: last, byteCount: byteCount, deadBytes: dead)
    }

    private let queue: [RowFile] = (0..<10).map { file(7, $0 * 100...$0 * 100 + 99) }

    @Test func onlyTheConsumedPartOfAQueueIsRewritten() {
        let plan = SpacePlan(files: queue, removed: Self.removed((7, 0...299)), limits: Self.limits)
        #expect(plan.parts == [Self.part(RowKey(7, 0), RowKey(7, 299), 3000, dead: 3000)])
        #expect(plan.deadBytes == 3000)
        #expect(plan.rest.isEmpty)
    }

    @Test func fewRemovedRowsAmongManyWait() {
        var removed = RemovedRows()
        for row in 0..<100 { removed.add(.line, RowKey(7, UInt64(row) * 10)) }
        let plan = SpacePlan(files: queue, removed: removed, limits: Self.limits)
        #expect(plan.parts.isEmpty)
        #expect(plan.deadBytes == 1000)
        #expect(plan.rest.spans == removed.spans)
        // Once there are enough, all of them count.
        removed.add(plan.rest)
        removed.add(.line, RemovedRows.Span(rows: 50, first: RowKey(7, 1), last: RowKey(7, 999)))
        #expect(SpacePlan(files: queue, removed: removed, limits: Self.limits).parts.map(\.deadBytes) == [2500])
    }

    @Test func littleIsNotWorthAnything() {
        let plan = SpacePlan(files: [Self.file(7, 0...99)], removed: Self.removed((7, 0...89)), limits: Self.limits)
        #expect(plan.parts.isEmpty)
        #expect(plan.deadBytes == 900)
        #expect(!plan.rest.isEmpty)
    }

    @Test func aDrainedQueueDoesNotDragItsNeighbourAlong() {
        let neighbour = (0..<10).map { Self.file(8, $0 * 100...$0 * 100 + 99) }
        let third = (0..<2).map { Self.file(9, $0 * 100...$0 * 100 + 99) }
        let removed = Self.removed((7, 0...999), (9, 0...199))
        let plan = SpacePlan(files: queue + neighbour + third, removed: removed, limits: Self.limits)
        #expect(
            plan.parts == [
                Self.part(RowKey(7, 0), RowKey(7, 999), 10_000, dead: 10_000),
                Self.part(RowKey(9, 0), RowKey(9, 199), 2000, dead: 2000),
            ]
        )
    }

    /// Each of them has a tenth of the rows of a file.
    @Test func manySmallQueuesCountTogether() {
        var files: [RowFile] = []
        var removed = RemovedRows()
        for owner: UInt64 in 0..<100 {
            if owner % 10 == 0 {
                var file = Self.file(owner, 0...9)
                file.last = RowKey(owner + 9, 9)
                files.append(file)
            }
            for row: UInt64 in 0..<5 { removed.add(.line, RowKey(owner, row)) }
        }
        let plan = SpacePlan(files: files, removed: removed, limits: Self.limits)
        #expect(plan.parts == [Self.part(RowKey(0, 0), RowKey(99, 4), 10_000, dead: 5000)])
    }

    @Test func rowsThatNeverReachedAFileAreForgotten() {
        let plan = SpacePlan(files: queue, removed: Self.removed((7, 2000...9000), (3, 0...9)), limits: Self.limits)
        #expect(plan.parts.isEmpty)
        #expect(plan.rest.isEmpty)
        #expect(plan.deadBytes == 0)
    }

    @Test func marksTakeSpaceToo() {
        let files = [Self.file(7, 0...500, level: 0, marks: 300), Self.file(7, 0...99)]
        let plan = SpacePlan(files: files, removed: Self.removed((7, 0...199)), limits: Self.limits)
        #expect(plan.parts == [Self.part(RowKey(7, 0), RowKey(7, 199), 2000, dead: 2000)])
    }

    /// Nothing else would ever remove them from the last level.
    @Test func filesOfMarksAloneAreRewritten() {
        var files = [Self.file(7, 2000...2099, marks: 100), Self.file(7, 2100...2199, marks: 100)]
        for index in files.indices { files[index].rows = 0 }
        let plan = SpacePlan(files: queue + files, removed: RemovedRows(), limits: Self.limits)
        #expect(plan.parts == [Self.part(RowKey(7, 2000), RowKey(7, 2199), 2000, dead: 2000)])
        #expect(plan.parts.map(\.isMostlyDead) == [true])
        #expect(plan.rest.isEmpty)
    }

    /// At the start, nobody has counted what was removed before.
    @Test func removedRowsAreFoundInTheFiles() {
        let neighbour = (0..<3).map { Self.file(8, $0 * 100...$0 * 100 + 99) }
        let existing = ExistingRows(
            queues: ExistingRows.Sums([(owner: 5, rows: 50), (owner: 8, rows: 290)]),
            targets: ExistingRows.Sums([]),
            archives: ExistingRows.Sums([])
        )
        let removed = RemovedRows(queue + neighbour, existing)
        #expect(
            removed.spans == [
                .line: [
                    RemovedRows.Span(rows: 1000, first: RowKey(7, 0), last: RowKey(7, 999)),
                    RemovedRows.Span(rows: 10, first: RowKey(8, 0), last: RowKey(8, 299)),
                ]
            ]
        )
    }

    @Test func unknownNumbersOfRowsAreEstimated() {
        var files = queue
        files[3].rows = 0
        files[4].rows = 0
        files[4].byteCount = 500
        files[5] = Self.file(7, 500...599, level: 5, marks: 900)
        RowFile.estimateRows(&files)
        #expect(files.map(\.rows) == [100, 100, 100, 100, 50, 100, 100, 100, 100, 100])
    }

    /// The memory for them has a limit.
    @Test func spansOfTooManyOwnersBecomeOne() {
        var removed = RemovedRows()
        for owner: UInt64 in 1...40_000 { removed.add(.parked, RowKey(owner, 1)) }
        let spans = removed.spans[.parked] ?? []
        #expect(spans.count < 20_000)
        #expect(spans.reduce(0) { $0 + $1.rows } == 40_000)
        #expect(spans.map(\.first).min() == RowKey(1, 1))
        #expect(spans.map(\.last).max() == RowKey(40_000, 1))
    }

    @Test func keysHaveTheOrderOfTheirBytes() {
        let keys = [RowKey(1), RowKey(1, 0), RowKey(1, 0, 0), RowKey(1, 0, 1), RowKey(1, 256), RowKey(2), RowKey(256)]
        for (index, key) in keys.enumerated() {
            #expect(key == key.withBytes { RowKey($0) })
            for other in keys[(index + 1)...] { #expect(key < other && !(other < key) && key != other) }
        }
    }
}
