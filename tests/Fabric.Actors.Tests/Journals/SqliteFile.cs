

namespace Fabric.Actors.Tests;

internal static class SqliteFile
{
    public static void AssertIntact(string path)
    {
        using var connection = SqliteConnection.Open(path, path, SqliteNative.OpenReadOnly, TimeSpan.FromSeconds(1));
        Assert.Equal("ok", connection.QueryText("PRAGMA quick_check(1)"));
    }
}
