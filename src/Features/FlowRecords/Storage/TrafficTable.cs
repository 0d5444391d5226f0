namespace Fabric.FlowRecords;

/// <summary>A table of a <see cref="TrafficFile"/> whose columns are all numbers.</summary>
/// <param name="KeyColumns">The number of leading columns that form its primary key.</param>
internal sealed record TrafficTable(string Name, int Columns, int KeyColumns)
{
    /// <summary>Each flow's connections, packets and bytes, by minute and by hour.</summary>
    public static TrafficTable Total { get; } = new("total", 12, 3);

    /// <summary>Each flow's connection attempts by outcome, by minute and by hour.</summary>
    public static TrafficTable Outcome { get; } = new("outcome", 7, 4);

    /// <summary>The tables whose key begins with a bucket's width and start, and a flow. The files of earlier versions lack some.</summary>
    public static IEnumerable<TrafficTable> OfFlows => [Total, Outcome, TcpTable.Table];

    /// <summary>Counts for each minute that belong to no single flow: the traffic that could not be recorded, by cause, and the denied connections.</summary>
    public static TrafficTable MinuteCounts { get; } = new("note", 5, 2);
}
