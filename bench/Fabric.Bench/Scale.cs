namespace Fabric.Bench;

/// <summary>The sizes of a run. With <c>--smallest</c> each benchmark only shows that it still works, and its figures mean nothing.</summary>
internal static class Scale
{
    public static bool IsSmallest { get; } = Environment.GetCommandLineArgs().Contains("--smallest");

    public static T Of<T>(T usual, T smallest) => IsSmallest ? smallest : usual;

    /// <summary>How long to wait for an agent to settle, or to watch it at rest.</summary>
    public static TimeSpan Seconds(int usual) => TimeSpan.FromSeconds(Of(usual, 1));
}
