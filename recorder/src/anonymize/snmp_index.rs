//! Finds and replaces the addresses and names that index the tables of SNMP, and so stand inside object identifiers.
//!
//! An identifier is a row of numbers, its arcs. That of a cell is the entry of the table, the column, and the index. In
//! `1.3.6.1.2.1.4.20.1.2.10.0.0.5`, the entry below mib-2 is `4.20.1`, the column is 2, and the index is the address 10.0.0.5.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, Ipv6Addr};

use super::edit::without_overlaps;
use super::kind::{PrivateKind, PrivateValue};
use super::survey::PrivacySurvey;
use super::table::ReplacementTable;
use super::unknown::UnknownSearch;
use super::vocabulary::is_distinctive_v4;

const MIB_2: [u32; 6] = [1, 3, 6, 1, 2, 1];
const USM_USER_ENTRY: [u32; 11] = [1, 3, 6, 1, 6, 3, 15, 1, 2, 2, 1];
/// The arcs before this one name a MIB or an enterprise, and are never an index.
const FIRST_INDEX: usize = 8;
/// The groups of mib-2 whose tables are indexed by addresses: at, ip, tcp and udp.
const ADDRESS_GROUPS: [u32; 4] = [3, 4, 6, 7];
/// Their indexes begin here at the earliest.
const FIRST_ADDRESS: usize = 10;
/// An arc from this one on may be a serial number.
const LARGE_ARC: u32 = 100_000;

/// The entries below mib-2 that have plain IPv4 addresses in their index, with the places of these in it.
const V4_TABLES: [(&[u32], &[usize]); 8] = [
    (&[3, 1, 1], &[2]),
    (&[4, 20, 1], &[0]),
    (&[4, 21, 1], &[0]),
    (&[4, 22, 1], &[1]),
    (&[4, 24, 2, 1], &[0, 6]),
    (&[4, 24, 4, 1], &[0, 9]),
    (&[6, 13, 1], &[0, 5]),
    (&[7, 5, 1], &[0]),
];

/// The entries below mib-2 whose index has addresses after their type and length (RFC 4001).
const INET_TABLES: [&[u32]; 8] = [
    &[4, 24, 7, 1],
    &[4, 32, 1],
    &[4, 34, 1],
    &[4, 35, 1],
    &[4, 37, 1],
    &[6, 19, 1],
    &[6, 20, 1],
    &[7, 7, 1],
];

/// The entries of bridges (RFC 4188 and RFC 4363) that have a MAC address in their index, with its place in it.
const MAC_TABLES: [(&[u32], usize); 6] = [
    (&[17, 4, 3, 1], 0),
    (&[17, 5, 1, 1], 0),
    (&[17, 7, 1, 2, 2, 1], 1),
    (&[17, 7, 1, 2, 3, 1], 1),
    (&[17, 7, 1, 3, 1, 1], 1),
    (&[17, 7, 1, 3, 2, 1], 1),
];

pub(super) fn parse(oid: &str) -> Option<Vec<u32>> {
    oid.split('.').map(|arc| arc.parse().ok()).collect()
}

pub(super) fn format(arcs: &[u32]) -> String {
    arcs.iter().map(u32::to_string).collect::<Vec<_>>().join(".")
}

fn octets<const N: usize>(arcs: &[u32], at: usize) -> Option<[u8; N]> {
    let bytes: Option<Vec<u8>> = arcs.get(at..at + N)?.iter().map(|arc| u8::try_from(*arc).ok()).collect();
    bytes?.try_into().ok()
}

/// Returns the addresses that the standard MIBs have in an identifier, with their places.
fn standard_addresses(arcs: &[u32]) -> Vec<(usize, PrivateValue)> {
    let Some(below) = arcs.strip_prefix(&MIB_2) else { return Vec::new() };
    let v4 = |at: usize| Some((at, PrivateValue::V4(octets::<4>(arcs, at)?.into())));
    // The number of the column stands between the entry and the index.
    let index = |entry: &[u32]| MIB_2.len() + entry.len() + 1;
    if let Some((entry, places)) = V4_TABLES.iter().find(|(entry, _)| below.starts_with(entry)) {
        // Some devices leave a number out of the index, and the address is then its end.
        let last = arcs.len().saturating_sub(4).max(index(entry));
        return places.iter().filter_map(|place| v4(last.min(index(entry) + place))).collect();
    }
    if let Some((entry, place)) = MAC_TABLES.iter().find(|(entry, _)| below.starts_with(entry)) {
        let at = index(entry) + place;
        return Vec::from_iter(octets::<6>(arcs, at).map(|mac| (at, PrivateValue::Bytes(mac.into()))));
    }
    // Search the index of a table of `INET_TABLES`. For any other identifier, the search starts at the end and finds nothing.
    let mut found = Vec::new();
    let mut at =
        INET_TABLES.iter().find(|entry| below.starts_with(entry)).map_or(arcs.len(), |entry| index(entry));
    while at < arcs.len() {
        // An address follows its type and its length. The types 1 to 4 are IPv4, IPv6, and the same two with a zone.
        let (address, length) = match arcs[at..] {
            // An interface 1 before the type 4 is not the type 1 with the length 4.
            [1, 4, 20, ..] if arcs.len() >= at + 23 => (None, 1),
            [1, 4, ..] | [3, 8, ..] => (v4(at + 2), 6),
            [2, 16, ..] | [4, 20, ..] => (
                octets::<16>(arcs, at + 2).map(|bytes| (at + 2, PrivateValue::V6(Ipv6Addr::from(bytes)))),
                18,
            ),
            _ => (None, 1),
        };
        at += if address.is_some() { length } else { 1 };
        if let Some(address) = address {
            found.push(address);
        }
    }
    found
}

/// Returns whether four arcs are too large to be a part of the path to a column.
/// Those of 192.168.0.5 are, and those of 10.1.1.1 are not.
fn is_unlike_a_path(address: Ipv4Addr) -> bool {
    is_distinctive_v4(address) || address.octets().iter().filter(|octet| **octet >= 10).count() >= 3
}

/// Returns whether four arcs are neither numbers of rows, most of which are small, nor the letters of a name.
fn is_unlike_an_index(address: Ipv4Addr) -> bool {
    let octets = address.octets();
    octets[0] >= 10
        && is_distinctive_v4(address)
        && octets.iter().filter(|octet| **octet >= 10).count() >= 3
        && !octets.iter().all(u8::is_ascii_graphic)
}

/// Returns the MAC address that seems to end the index of a vendor's table.
fn last_mac(arcs: &[u32]) -> Option<[u8; 6]> {
    let at = arcs.len().checked_sub(6).filter(|at| *at >= FIRST_ADDRESS && !arcs.starts_with(&MIB_2))?;
    let mac = octets::<6>(arcs, at)?;
    // A name in an index has only arcs below 128.
    let count_at_least = |minimum: u8| mac.iter().filter(|octet| **octet >= minimum).count();
    (count_at_least(128) >= 1 && count_at_least(16) >= 4).then_some(mac)
}

fn is_in_address_group(arcs: &[u32]) -> bool {
    arcs.strip_prefix(&MIB_2).and_then(<[u32]>::first).is_some_and(|group| ADDRESS_GROUPS.contains(group))
}

/// Returns the arcs that can be an index, as the bytes of a text.
fn index_bytes(arcs: &[u32]) -> Vec<u8> {
    arcs.iter().skip(FIRST_INDEX).map(|arc| u8::try_from(*arc).unwrap_or(0xff)).collect()
}

/// Passes the names that an index spells to a search for what is not understood.
pub(super) fn search(search: &mut UnknownSearch<'_>, arcs: &[u32]) {
    search.read_binary(&index_bytes(arcs));
}

/// Collects the addresses and the names of users in an identifier.
pub(super) fn survey(survey: &mut PrivacySurvey, arcs: &[u32]) {
    for (_, address) in standard_addresses(arcs) {
        survey.add_value(PrivateKind::Address, address);
    }
    // A vendor's table may be indexed by an address that no value repeats.
    let last = arcs.len().saturating_sub(4);
    if let Some(address) = octets::<4>(arcs, last).map(Ipv4Addr::from)
        && last >= FIRST_ADDRESS
        && (address.is_private() && (is_unlike_a_path(address) || is_in_address_group(arcs))
            || is_unlike_an_index(address))
    {
        survey.add_guess(PrivateKind::Address, PrivateValue::V4(address));
    } else if let Some(mac) = last_mac(arcs) {
        survey.add_guess(PrivateKind::Mac, PrivateValue::Bytes(mac.into()));
    }
    // The users of USM are indexed by the engine and the name, each after its length.
    if let Some([_, length, rest @ ..]) = arcs.strip_prefix(&USM_USER_ENTRY)
        && let Some([_, name @ ..]) = rest.get(usize::try_from(*length).unwrap_or(usize::MAX)..)
    {
        survey.add(
            PrivateKind::User,
            &name.iter().filter_map(|arc| u8::try_from(*arc).ok()).collect::<Vec<_>>(),
        );
    }
}

/// The entries of vendors' tables that are indexed by an IPv4 address, each with the place of that address.
#[derive(Default)]
pub(super) struct AddressTables(BTreeSet<(Vec<u32>, usize)>);

impl AddressTables {
    /// Notes the table of an object whose value is also the end of its identifier.
    pub(super) fn add(&mut self, arcs: &[u32], value: Ipv4Addr) {
        let at = arcs.len().saturating_sub(4);
        if at > FIRST_INDEX && octets(arcs, at) == Some(value.octets()) {
            self.0.insert((arcs[..at - 1].to_vec(), at));
        }
    }

    /// Returns an identifier with the private values in its index replaced.
    pub(super) fn replace(&self, table: &ReplacementTable, arcs: &[u32]) -> Vec<u32> {
        let mut new = arcs.to_vec();
        let mut write = |at: usize, bytes: &[u8]| {
            new[at..].iter_mut().zip(bytes).for_each(|(arc, byte)| *arc = u32::from(*byte));
        };
        let standard: Vec<usize> = standard_addresses(arcs).into_iter().map(|(at, _)| at).collect();
        let mut is_replaced = vec![false; arcs.len()];
        // Where two addresses would overlap, the one in the place of the standard counts.
        for at in standard.iter().copied().chain(FIRST_INDEX..arcs.len()) {
            // Outside of the tables that are indexed by addresses, small numbers such as 10.1.1.1 are more often the path
            // to a column than an address.
            let is_address = |address: &Ipv4Addr| {
                let is_in_standard_table = at >= FIRST_ADDRESS && is_in_address_group(arcs);
                let is_in_noted_table = || self.0.contains(&(arcs[..at - 1].to_vec(), at));
                table.has_v4(*address)
                    && !is_replaced[at..at + 4].contains(&true)
                    && (is_in_standard_table || is_unlike_a_path(*address) || is_in_noted_table())
            };
            let old = octets::<4>(arcs, at).map(Ipv4Addr::from).filter(is_address);
            if let Some(new) = old.and_then(|old| table.v4(old)) {
                write(at, &new.octets());
                is_replaced[at..at + 4].fill(true);
            }
        }
        // Names, MAC addresses and IPv6 addresses have one arc for each byte.
        for edit in without_overlaps(table.index_edits(&index_bytes(arcs))) {
            write(FIRST_INDEX + edit.range.start, &edit.bytes);
        }
        for arc in new.iter_mut().skip(FIRST_INDEX).filter(|arc| **arc >= LARGE_ARC) {
            *arc = table.replace_text(&arc.to_string()).parse().unwrap_or(*arc);
        }
        new
    }
}
