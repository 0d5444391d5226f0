namespace Fabric.FlowRecords;

/// <summary>A table of a <see cref="TrafficFile"/> whose columns are all numbers.</summary>
/// <param name="KeyColumns">The number of leading columns that form its primary key.</param>
internal sealed record TrafficTable(string Name, int Columns, int KeyColumns)
{
    public static TrafficTable Total { get; } = new("total", 12, 3);

    public static TrafficTable Outcome { get; } = new("outcome", 7, 4);

    /// <summary>The losses and the denied connections of each minute.</summary>
    public static TrafficTable Note { get; } = new("note", 5, 2);
}
