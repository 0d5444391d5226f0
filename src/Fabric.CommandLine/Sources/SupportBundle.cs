using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Formats.Tar;
using System.IO.Compression;
using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Sources;

/// <summary>A support bundle's files in a temporary folder: <c>cluster/FILE</c> and <c>nodes/NAME/FILE</c>. The bundle is a gzipped tar of it.</summary>
public sealed class SupportBundle : IDisposable
{
    public const string JournalFile = "journal" + JournalBundle.Extension, MissingFile = "missing.txt";

    private const string RootName = "fabric-support";

    private readonly DirectoryInfo _temporary = Directory.CreateTempSubdirectory("fabric-support-");
    private readonly ConcurrentQueue<string> _missing = [];

    public string Root => Directory.CreateDirectory(Path.Combine(_temporary.FullName, RootName)).FullName;

    public string ClusterFolder => Directory.CreateDirectory(Path.Combine(Root, "cluster")).FullName;

    /// <summary>For files that are not part of the bundle.</summary>
    public string ScratchFolder => Directory.CreateDirectory(Path.Combine(_temporary.FullName, "scratch")).FullName;

    public string[] NodeFolders => Directory.CreateDirectory(Path.Combine(Root, "nodes")).GetDirectories().Select(d => d.FullName).ToArray();

    public ImmutableArray<string> Missing => [.. _missing.Order(StringComparer.Ordinal)];

    public string FolderOf(string node) => Directory.CreateDirectory(Path.Combine(Root, "nodes", node)).FullName;

    /// <summary>Records an item that could not be collected. Thread-safe.</summary>
    public void ReportMissing(string item, string reason) => _missing.Enqueue($"{item}: {Printable.Escape(reason)}");

    public void WriteMissing()
    {
        if (!_missing.IsEmpty)
            File.WriteAllLines(Path.Combine(Root, MissingFile), Missing);
    }

    /// <summary>Escapes the text files (<see cref="Printable"/>), and writes the archive.</summary>
    public async Task PackAsync(Stream output, CancellationToken cancellationToken)
    {
        foreach (var file in Directory.GetFiles(Root, "*", SearchOption.AllDirectories).Where(file => !IsDatabase(Path.GetFileName(file))))
            await EscapeAsync(file, cancellationToken);
        await using var gzip = new GZipStream(output, CompressionLevel.Fastest, leaveOpen: true);
        await TarFile.CreateFromDirectoryAsync(Root, gzip, includeBaseDirectory: true, cancellationToken);
    }

    private async Task EscapeAsync(string file, CancellationToken cancellationToken)
    {
        var (escaped, buffer) = (Path.Combine(ScratchFolder, "escaped"), new char[16 * 1024]);
        using (var reader = File.OpenText(file))
        {
            await using var output = new TextOutput(File.CreateText(escaped));
            while (await reader.ReadAsync(buffer, cancellationToken) is > 0 and var length)
                output.WriteDocument(new string(buffer, 0, length));
        }
        File.Move(escaped, file, overwrite: true);
    }

    /// <summary>Only the owner can read the file. It is deleted on failure.</summary>
    public async Task SaveAsync(string file, CancellationToken cancellationToken)
    {
        var options =
            new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite };
        FileStream output;
        try
        {
            output = new FileStream(file, options);
        }
        catch (UnauthorizedAccessException e)
        {
            throw new CommandException(ExitCode.Usage, $"{file} can't be written: name another folder", e);
        }
        try
        {
            await using (output)
                await PackAsync(output, cancellationToken);
        }
        catch
        {
            File.Delete(file);
            throw;
        }
    }

    public void Dispose() => _temporary.Delete(recursive: true);

    /// <summary>Extracts nodes' files. To prevent path traversal, only an entry's base name is used, and links are ignored.</summary>
    /// <param name="folderFor">Maps a node and a file name to the target folder; a null result skips the file.</param>
    /// <exception cref="HistoryException">The archive is damaged.</exception>
    public static async Task ExtractAsync(string archive, Func<string, string, string?> folderFor, CancellationToken cancellationToken)
    {
        try
        {
            await using var reader = new TarReader(new GZipStream(File.OpenRead(archive), CompressionMode.Decompress));
            while (await reader.GetNextEntryAsync(cancellationToken: cancellationToken) is { } entry)
            {
                if (entry.EntryType == TarEntryType.RegularFile && entry.Name.Split('/') is [RootName, "nodes", var node, not ("" or "." or "..") and var name]
                    && folderFor(node, name) is { } folder)
                {
                    await using var file = File.Create(Path.Combine(Directory.CreateDirectory(folder).FullName, name));
                    await (entry.DataStream?.CopyToAsync(file, cancellationToken) ?? Task.CompletedTask);
                }
            }
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException or FormatException)
        {
            throw new HistoryException($"{archive} is damaged or incomplete: {e.Message}", e);
        }
    }

    /// <summary>Unpacks each node's journal, and the features' files next to it.</summary>
    /// <returns>The journals' paths.</returns>
    /// <exception cref="HistoryException">The archive is damaged, or has no journal.</exception>
    public static async Task<string[]> UnpackJournalsAsync(string archive, string folder, CancellationToken cancellationToken)
    {
        var folders = new Dictionary<string, string>();
        await ExtractAsync(archive, (node, name) => !IsDatabase(name) ? null
            : folders.TryGetValue(node, out var existing) ? existing
            : folders[node] = Path.Combine(folder, $"{folders.Count}"), cancellationToken);
        var journals = await Task.WhenAll(folders.Values.Where(nodeFolder => File.Exists(Path.Combine(nodeFolder, JournalFile)))
            .Select(nodeFolder => JournalBundle.UnpackAsync(Path.Combine(nodeFolder, JournalFile), nodeFolder, cancellationToken)));
        return journals.Length > 0 ? journals : throw new HistoryException($"{archive} has no node's journal: write it with fabric support-bundle");
    }

    /// <summary>Whether a node's file is its journal or a feature's database, rather than text.</summary>
    public static bool IsDatabase(string name) => name == JournalFile || InstalledFeatures.Of<IBundleFile>().Any(file => file.Name == name);
}
