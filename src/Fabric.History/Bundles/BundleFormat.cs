using System.IO.Compression;
using Fabric.Actors;

namespace Fabric.History;

/// <summary>Tells journals, exported journals and support bundles apart by their first bytes.</summary>
public static class BundleFormat
{
    /// <summary>Checks for the gzip magic number (RFC 1952, section 2.3.1), which both kinds of bundle have and journals never do.</summary>
    public static bool IsBundle(string path)
    {
        if (SqliteConnection.IsOpen(path))
            return false;
        try
        {
            using var file = File.OpenRead(path);
            return file.ReadByte() == 0x1f && file.ReadByte() == 0x8b;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The caller opens the file as a journal next, and reports the error then.
            return false;
        }
    }

    /// <summary>Whether the file is a gzipped tar. An exported journal is gzipped too, but holds an SQLite file.</summary>
    public static bool IsSupportBundle(string path)
    {
        // The magic of the POSIX and GNU formats (tar(5)).
        const int MagicOffset = 257;
        try
        {
            using var gzip = new GZipStream(File.OpenRead(path), CompressionMode.Decompress);
            var header = new byte[MagicOffset + 5];
            gzip.ReadExactly(header);
            return header.AsSpan(MagicOffset).SequenceEqual("ustar"u8);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <exception cref="HistoryException">There is no such file, or it is a bundle.</exception>
    public static void RequireJournal(string path)
    {
        if (!File.Exists(path))
            throw new HistoryException($"there is no journal at {path}; name one with --journal");
        if (!IsBundle(path))
            return;
        RejectSupportBundle(path);
        throw new HistoryException($"{path} is an exported bundle; fabric journal import {path} DIR unpacks it to DIR/journal.db");
    }

    internal static void RejectSupportBundle(string path)
    {
        if (IsBundle(path) && IsSupportBundle(path))
        {
            throw new HistoryException($"{path} is a support bundle; fabric ui --journal {path} opens it. "
                + $"For this command, unpack it with tar, and run fabric journal import on a node's journal{JournalBundle.Extension}");
        }
    }
}
