using System.Diagnostics;

namespace Fabric.EndToEnd;

/// <summary>Holds the write lock of a node's SQLite cluster store until it is disposed.</summary>
internal sealed class StoreLock : IDisposable
{
    private const string Script = """
        import sqlite3, sys
        store = sqlite3.connect(sys.argv[1], isolation_level=None, timeout=60)
        store.execute('BEGIN EXCLUSIVE')
        print('locked', flush=True)
        sys.stdin.read()
        """;

    private readonly Process _holder;

    public StoreLock(EndToEndNode node)
    {
        _holder = Process.Start(new ProcessStartInfo("/usr/bin/python3", ["-c", Script, node.Options["cluster-store"]["sqlite:".Length..]])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        Assert.Equal("locked", _holder.StandardOutput.ReadLine());
    }

    public void Dispose()
    {
        _holder.StandardInput.Close();
        _holder.WaitForExit();
        _holder.Dispose();
    }
}
