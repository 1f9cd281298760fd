#include "CStore.h"
#include "rocksdb_required.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/listener.h>
#include <rocksdb/options.h>

#include <cstdlib>
#include <memory>
#include <string>

// RocksDB's C interface cannot replace the file system, so this file is C++.

using namespace rocksdb;

namespace {

struct Listener : busbar_rocksdb_callbacks {
    void operator()(bool isLog) const { before_disk_work(context, isLog); }
};

// Zero for any other file.
uint64_t manifestNumber(const std::string &path) {
    const std::string prefix = "MANIFEST-";
    const size_t name = path.rfind('/') + 1;
    return path.compare(name, prefix.size(), prefix) == 0 ? strtoull(path.c_str() + name + prefix.size(), nullptr, 10) : 0;
}

bool isLog(const std::string &path) {
    const std::string ending = ".log";
    return path.size() > ending.size() && path.compare(path.size() - ending.size(), ending.size(), ending) == 0;
}

// Appends only reach the page cache, so the listener does not hear of them.
class File final : public FSWritableFileOwnerWrapper {
public:
    File(std::unique_ptr<FSWritableFile> file, Listener listener, bool isLog, uint64_t manifest)
        : FSWritableFileOwnerWrapper(std::move(file)), listener(listener), isLog(isLog), manifest(manifest) {}

    IOStatus Sync(const IOOptions &options, IODebugContext *debug) override {
        listener(isLog);
        IOStatus status = target()->Sync(options, debug);
        if (status.ok() && manifest != 0) listener.manifest_synced(listener.context, manifest, target()->GetFileSize(options, debug));
        return status;
    }

    IOStatus RangeSync(uint64_t offset, uint64_t count, const IOOptions &options, IODebugContext *debug) override {
        listener(isLog);
        return target()->RangeSync(offset, count, options, debug);
    }

    // Closing gives back the space that was reserved for the file.
    IOStatus Close(const IOOptions &options, IODebugContext *debug) override {
        listener(isLog);
        return target()->Close(options, debug);
    }

private:
    const Listener listener;
    const bool isLog;
    const uint64_t manifest;
};

class Directory final : public FSDirectoryWrapper {
public:
    Directory(std::unique_ptr<FSDirectory> directory, Listener listener)
        : FSDirectoryWrapper(std::move(directory)), listener(listener) {}

    // The first synchronisation of a log also puts the log's name on disk.
    IOStatus FsyncWithDirOptions(const IOOptions &options, IODebugContext *debug, const DirFsyncOptions &reason) override {
        listener(true);
        return FSDirectoryWrapper::FsyncWithDirOptions(options, debug, reason);
    }

private:
    const Listener listener;
};

class Files final : public FileSystemWrapper {
public:
    explicit Files(Listener listener) : FileSystemWrapper(FileSystem::Default()), listener(listener) {}

    const char *Name() const override { return "BusbarFiles"; }

    IOStatus NewWritableFile(
        const std::string &path, const FileOptions &options, std::unique_ptr<FSWritableFile> *file, IODebugContext *debug
    ) override {
        IOStatus status = target()->NewWritableFile(path, options, file, debug);
        if (status.ok()) *file = std::make_unique<File>(std::move(*file), listener, isLog(path), manifestNumber(path));
        return status;
    }

    IOStatus NewDirectory(
        const std::string &path, const IOOptions &options, std::unique_ptr<FSDirectory> *directory, IODebugContext *debug
    ) override {
        IOStatus status = target()->NewDirectory(path, options, directory, debug);
        if (status.ok()) *directory = std::make_unique<Directory>(std::move(*directory), listener);
        return status;
    }

    // No write waits for the removal of a file, even if the file is a log.
    IOStatus DeleteFile(const std::string &path, const IOOptions &options, IODebugContext *debug) override {
        listener(false);
        return target()->DeleteFile(path, options, debug);
    }

private:
    const Listener listener;
};

// A failed compaction installs nothing, so a corrupt input is no reason to refuse the writes of all tenants.
class Compactions final : public EventListener {
public:
    explicit Compactions(Listener listener) : listener(listener) {}

    void OnBackgroundError(BackgroundErrorReason reason, Status *error) override {
        if (reason == BackgroundErrorReason::kCompaction && isCorruptTable(*error)) *error = Status::OK();
    }

    void OnCompactionCompleted(DB *, const CompactionJobInfo &job) override {
        if (isCorruptTable(job.status)) listener.compaction_failed(listener.context, job.cf_name.c_str(), job.status.ToString().c_str());
    }

private:
    const Listener listener;

    bool isCorruptTable(const Status &status) const { return !status.ok() && listener.is_corrupt_table(status.ToString().c_str()); }
};

}  // namespace

struct busbar_rocksdb_files {
    std::unique_ptr<Env> environment;
    std::shared_ptr<EventListener> compactions;
};

busbar_rocksdb_files *busbar_rocksdb_files_create(busbar_rocksdb_callbacks callbacks) {
    const Listener listener{callbacks};
    return new busbar_rocksdb_files{NewCompositeEnv(std::make_shared<Files>(listener)), std::make_shared<Compactions>(listener)};
}

void busbar_rocksdb_files_use(busbar_rocksdb_files *files, struct rocksdb_options_t *options) {
    // The options of the C interface are a struct whose only member is `Options`.
    reinterpret_cast<Options *>(options)->env = files->environment.get();
    reinterpret_cast<Options *>(options)->listeners.push_back(files->compactions);
}

void busbar_rocksdb_files_destroy(busbar_rocksdb_files *files) {
    delete files;
}
