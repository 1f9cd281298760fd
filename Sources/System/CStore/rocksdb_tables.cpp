#include "CStore.h"
#include "rocksdb_required.h"

#include <rocksdb/db.h>
#include <rocksdb/file_system.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>

#include <cstring>
#include <memory>
#include <set>
#include <string>
#include <vector>

// RocksDB's C interface cannot read single table files. The first member of each of its structs is the object of the C++ interface, or
// points to it.

using namespace rocksdb;

// The library exports this function, but its header is not installed.
namespace rocksdb {
uint32_t ComputeBuiltinChecksum(ChecksumType type, const char *data, size_t size);
}

struct rocksdb_iterator_t {
    Iterator *rep;
};

namespace {

char *errorText(const Status &status) {
    return status.ok() ? nullptr : strdup(status.ToString().c_str());
}

class PacedFile final : public FSRandomAccessFileOwnerWrapper {
public:
    PacedFile(std::unique_ptr<FSRandomAccessFile> file, busbar_read_pacer pacer, void *context)
        : FSRandomAccessFileOwnerWrapper(std::move(file)), pacer(pacer), context(context) {}

    IOStatus Read(
        uint64_t offset, size_t count, const IOOptions &options, Slice *result, char *scratch, IODebugContext *debug
    ) const override {
        if (!pacer(context, count)) return IOStatus::Aborted("cancelled");
        return target()->Read(offset, count, options, result, scratch, debug);
    }

private:
    const busbar_read_pacer pacer;
    void *const context;
};

class PacedFiles final : public FileSystemWrapper {
public:
    PacedFiles(busbar_read_pacer pacer, void *context) : FileSystemWrapper(FileSystem::Default()), pacer(pacer), context(context) {}

    const char *Name() const override { return "BusbarPacedFiles"; }

    // Direct I/O checks the disk instead of the page cache, and evicts nothing. Not every file system has it.
    IOStatus NewRandomAccessFile(
        const std::string &path, const FileOptions &given, std::unique_ptr<FSRandomAccessFile> *file, IODebugContext *debug
    ) override {
        FileOptions options = given;
        options.use_mmap_reads = false;
        options.use_direct_reads = true;
        IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
        options.use_direct_reads = false;
        if (!status.ok()) status = target()->NewRandomAccessFile(path, options, file, debug);
        if (status.ok()) *file = std::make_unique<PacedFile>(std::move(*file), pacer, context);
        return status;
    }

private:
    const busbar_read_pacer pacer;
    void *const context;
};

}  // namespace

char *busbar_table_verify(const char *path, busbar_read_pacer pacer, void *context) {
    std::unique_ptr<Env> environment = NewCompositeEnv(std::make_shared<PacedFiles>(pacer, context));
    Options options;
    options.env = environment.get();
    SstFileReader reader(options);
    Status status = reader.Open(path);
    return errorText(status.ok() ? reader.VerifyChecksum() : status);
}

struct busbar_table {
    SstFileReader reader{Options()};
};

busbar_table *busbar_table_open(const char *path) {
    auto table = std::make_unique<busbar_table>();
    return table->reader.Open(path).ok() && table->reader.GetTableProperties() ? table.release() : nullptr;
}

void busbar_table_close(busbar_table *table) {
    delete table;
}

const char *busbar_table_family(busbar_table *table) {
    return table->reader.GetTableProperties()->column_family_name.c_str();
}

struct rocksdb_iterator_t *busbar_table_iterator(busbar_table *table, struct rocksdb_readoptions_t *options) {
    return new rocksdb_iterator_t{table->reader.NewIterator(*reinterpret_cast<ReadOptions *>(options))};
}

bool busbar_table_block_matches(const void *bytes, size_t count, uint32_t checksum) {
    const char *data = static_cast<const char *>(bytes);
    return ComputeBuiltinChecksum(kXXH3, data, count) == checksum || ComputeBuiltinChecksum(kCRC32c, data, count) == checksum;
}

void busbar_rocksdb_skip_tables(struct rocksdb_readoptions_t *options, const uint64_t *numbers, size_t count) {
    std::set<uint64_t> skipped(numbers, numbers + count);
    reinterpret_cast<ReadOptions *>(options)->table_filter = [skipped](const TableProperties &table) {
        return skipped.count(table.orig_file_number) == 0;
    };
}

char *busbar_rocksdb_merge_tables(
    struct rocksdb_t *database, struct rocksdb_column_family_handle_t *family, const uint64_t *numbers, size_t count
) {
    std::vector<std::string> names;
    for (size_t index = 0; index < count; index++) names.push_back("/" + std::to_string(numbers[index]) + ".sst");
    CompactionOptions options;
    options.compression = kDisableCompressionOption;  // The compression of the family.
    ColumnFamilyHandle *handle = *reinterpret_cast<ColumnFamilyHandle **>(family);
    return errorText((*reinterpret_cast<DB **>(database))->CompactFiles(options, handle, names, 0));
}
